apiVersion: v2
name: pgraft
description: PostgreSQL with automatic failover, and one address for the primary
type: application
version: 1.7.0
appVersion: "1.7.0"
kubeVersion: ">=1.25.0-0"
keywords: [postgresql, high-availability, failover, raft]
