// Package membership tests changes of the membership: joining as a voter or learner, replacing, moving,
// evicting and leaving, also if a host crashes in the middle of a change.
package membership
