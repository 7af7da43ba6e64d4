apiVersion: v2
name: azimuth
description: An S3-compatible object store that keeps working when a whole availability zone fails.
type: application
version: 1.0.0
appVersion: 1.0.0
kubeVersion: '>=1.29.0-0'
