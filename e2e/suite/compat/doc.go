// Package compat checks that a program which follows the manual of a release keeps working.
//
// Each directory of testdata describes one release, so that the tests need no git history:
//
//   - names.txt has the commands, flags, variables, exit codes, reason and risk codes, JSON keys, metrics and routes
//     that its manual shows. The manual is README.md, and docs without docs/internals.
//   - broken.txt lists each intended break, with the title of its upgrade step in CHANGELOG.md.
//
// Go identifiers are not compared, and code may move. A release adds its directory with
// go test ./suite/compat -record=NAME, and nobody rewrites its names.txt.
package compat
