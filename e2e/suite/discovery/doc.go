// Package discovery tests how hosts find each other: the discovery service, v2 and v3 discovery, DNS SRV
// records, static lists and commands.
package discovery
