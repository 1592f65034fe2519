// Package autoscaling tests a group of booted hosts that are launched and terminated like the instances of an
// autoscaling group.
package autoscaling
