// Package systemd has the steps and checks that several suites share for hosts that boot a real systemd. It
// builds on package machine, which boots them. Package scenario is its counterpart for hosts without systemd.
//
// Most tests start with NewFleet or NewDebianFleet, and use the methods of Fleet.
package systemd
