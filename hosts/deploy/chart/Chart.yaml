apiVersion: v2
name: quorate
description: A coordination service for locks, leader election and discovery. It speaks the ZooKeeper protocol.
type: application
keywords: [coordination, zookeeper, leader-election, lock, service-discovery]
annotations: { licenses: Apache-2.0 }
# hosts/deploy/build sets both to the release version.
version: 0.1.0
appVersion: 0.1.0
