"""The server's Prometheus metrics. Labels come from fixed lists, so the number of time series is bounded."""

from prometheus_client import CollectorRegistry, Counter, Gauge, Histogram, generate_latest

_SECONDS = (0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 120, 300, 600)
_SIZES = (1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 1024, 2048)
_SHARES = (0.05, 0.1, 0.2, 0.3, 0.4, 0.5, 0.6, 0.7, 0.8, 0.9, 1.0)


class ServerMetrics:
    """All metrics of one server."""

    def __init__(self) -> None:
        registry = self._registry = CollectorRegistry()

        def counter(name: str, text: str, *labels: str) -> Counter:
            return Counter(f"quorum_{name}", text, labels, registry=registry)

        def gauge(name: str, text: str) -> Gauge:
            return Gauge(f"quorum_{name}", text, registry=registry)

        def histogram(name: str, text: str, buckets: tuple[float, ...], *labels: str) -> Histogram:
            return Histogram(f"quorum_{name}", text, labels, buckets=buckets, registry=registry)

        self.requests = counter("requests", "Finished requests", "route", "status")
        self.request_s = histogram("request_seconds", "Time until the response was sent", _SECONDS, "route")
        self.in_flight = gauge("requests_in_flight", "Requests in progress")
        self.queue_depth = gauge("queue_depth", "Requests waiting for a model")
        self.active = gauge("active", "Requests using a model")
        self.queue_s = histogram("queue_seconds", "Time spent waiting for a model", _SECONDS)
        self.solve_s = {
            "generate_s": histogram("generate_seconds", "Sampling time of a solve", _SECONDS),
            "score_s": histogram("score_seconds", "Scoring time of a solve", _SECONDS),
            "rerank_s": histogram("rerank_seconds", "Time a solve took to choose an answer", _SECONDS),
        }
        self.batch_requests = histogram("batch_requests", "Requests per batch", _SIZES)
        self.batch_samples = histogram("batch_samples", "Samples per batch", _SIZES)
        self.tokens = counter("tokens", "Tokens by kind", "kind")
        self.samples = counter("samples", "Samples that arrived and counted")
        self.cut_off = counter("samples_cut_off", "Those of them that ended at the token limit")
        self.cancelled = counter("cancelled", "Requests whose client disconnected")
        self.dropped = counter("dropped", "Requests refused because the server was busy", "reason")
        self.margin = histogram("vote_margin", "Lead of the largest cluster, as a share of the samples", _SHARES)
        self.engine_deaths = counter("engine_deaths", "Worker processes that died")
        self.replayed = counter("replayed", "Answers served from the cache", "source")

    def text(self) -> bytes:
        """All metrics in Prometheus' text format."""
        return generate_latest(self._registry)
