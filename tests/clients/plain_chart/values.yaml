delay: 0  # Seconds until a web pod is ready, and again until it is available.
