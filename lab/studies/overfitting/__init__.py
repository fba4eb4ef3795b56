"""Whether self-sampling keeps Pass@k where plain fine-tuning overfits (arXiv:2205.14318, ICLR 2023 version, fig. 6)."""
