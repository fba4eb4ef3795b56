"""Does the cascade answer sooner than solutions in words, and as well? See README.md."""
