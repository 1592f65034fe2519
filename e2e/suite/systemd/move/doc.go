// Package move runs the commands of docs/move.md as printed, on booted hosts that already have an etcd.
package move
