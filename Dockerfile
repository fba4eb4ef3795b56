# By default the server, with PyTorch for CPUs. For GPUs, build with
#   --build-arg TORCH_INDEX=https://download.pytorch.org/whl/cu130
# and for training or vLLM with --build-arg EXTRAS=all, or EXTRAS=all,vllm; vLLM needs CUDA 13. Run other commands with
#   docker run --gpus all --ipc host --no-healthcheck --entrypoint quorum IMAGE train ...
# --run-code needs namespaces: docker run --security-opt seccomp=unconfined --security-opt apparmor=unconfined
ARG EXTRAS=api,local,models,postgres,serve

FROM python:3.14-slim AS build
ARG TORCH_INDEX=https://download.pytorch.org/whl/cpu
ARG EXTRAS
RUN python -m venv /opt/quorum
ENV PATH=/opt/quorum/bin:$PATH
WORKDIR /src
COPY pyproject.toml setup.py constraints.txt README.md ./
# PyTorch first, so that changes to the code reuse this layer
RUN pip install --no-cache-dir --extra-index-url "$TORCH_INDEX" --constraint constraints.txt torch
COPY quorum quorum
COPY server server
COPY generator generator
COPY evaluator evaluator
COPY rerank rerank
COPY recipes recipes
# vLLM needs its own versions of many packages
RUN case "$EXTRAS" in *vllm*) : > constraints.txt ;; esac \
    && pip install --no-cache-dir --extra-index-url "$TORCH_INDEX" --constraint constraints.txt ".[$EXTRAS]"

FROM python:3.14-slim
ARG EXTRAS
# bubblewrap is for --run-code, and libgomp1 for llama.cpp. DeepSpeed and vLLM compile kernels when they start.
RUN case "$EXTRAS" in *all*|*train*|*vllm*) compiler=g++ ;; esac \
    && apt-get update && apt-get install --yes --no-install-recommends bubblewrap libgomp1 $compiler \
    && rm -rf /var/lib/apt/lists/*
COPY --from=build /opt/quorum /opt/quorum
RUN useradd --system --create-home --home-dir /var/lib/quorum --uid 10001 quorum
USER quorum
WORKDIR /var/lib/quorum
ENV PATH=/opt/quorum/bin:$PATH PYTHONUNBUFFERED=1 XDG_STATE_HOME=/var/lib/quorum/state \
    QUORUM_SERVE_HOST=0.0.0.0 QUORUM_SERVE_PORT=8000
VOLUME /var/lib/quorum
EXPOSE 8000
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=10s --timeout=3s --start-period=60s --retries=3 \
    CMD ["python", "-c", "import os, urllib.request as u; u.urlopen(f'http://127.0.0.1:{os.environ[\"QUORUM_SERVE_PORT\"]}/livez', timeout=2)"]
# Set QUORUM_SERVE_KEYS: other machines can reach the server, so by default it does not start without API keys.
# Name a model with --generator, or the server only reranks.
ENTRYPOINT ["quorum", "serve"]
