apiVersion: v2
name: quorate
description: A coordination service for locks, leader election and discovery. It speaks ZooKeeper's protocol.
type: application
keywords: [coordination, zookeeper, leader-election, lock, service-discovery]
annotations: { licenses: Apache-2.0 }
# hosts/deploy/build replaces both versions by that of the release.
version: 0.1.0
appVersion: 0.1.0
