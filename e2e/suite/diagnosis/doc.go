// Package diagnosis tests the commands that report on a cluster: status, doctor, explain and endpoints, and
// the metrics.
package diagnosis
