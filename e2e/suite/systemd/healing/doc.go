// Package healing tests what booted hosts fix without an operator: damaged or diverged data, a database that old
// revisions fill, and an old cluster beside a restored one. It also tests where they must leave that to a person.
// Package datadir has the refusals that need no systemd.
package healing
