apiVersion: v2
name: ringfleet
description: A cluster of ringfleet nodes, which signal calls between devices
type: application
version: 0.1.0
appVersion: "0.1.0"
kubeVersion: ">=1.29.0-0"
