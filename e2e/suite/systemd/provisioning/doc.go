// Package provisioning tests the automated ways to install a host: Ansible, Ignition, cloud-init, system
// extensions, containers and package repositories.
package provisioning
