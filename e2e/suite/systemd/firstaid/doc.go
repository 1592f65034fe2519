// Package firstaid breaks clusters that elastic-etcd has never adopted, on booted hosts that have only its binary. It
// then does only what doctor and the following commands print, until a client can write through each member.
package firstaid
