// Package compat checks that everything which a release offered to programs still exists.
//
// Each directory of testdata describes one release, so that the tests need no git history:
//
//   - api.txt has the exported declarations of its Go packages. apidiff compares them with
//     today's.
//   - names.txt has its commands, flags, variables, exit codes, reason codes, JSON keys,
//     metrics and routes.
//   - broken.txt lists what could not be kept. Its comment says how a program has to change.
//
// The tests name no private type and no file of the product, so code may move. A release adds
// its directory with go test ./suite/compat -record=NAME, and nobody rewrites it.
package compat
