apiVersion: v2
name: shop
description: A chart that knows nothing of Skiff; for tests.
version: 1.0.0
