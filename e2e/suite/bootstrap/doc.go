// Package bootstrap tests how hosts bootstrap a new cluster: the initial members, the checks before the first
// start, configuration files, output formats and the boot script of the manual.
package bootstrap
