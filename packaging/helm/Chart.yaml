apiVersion: v2
name: skerry
description: container registry for bare-metal, edge and air-gapped sites
type: application
version: 1.12.0
kubeVersion: ">=1.30.0-0"
