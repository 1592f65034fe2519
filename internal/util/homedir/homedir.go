// Package homedir finds the home directory of a unit's user.
package homedir

import "os/user"

// Of takes a name or a number. It returns / for an unknown user, which is the home of a dynamic one.
func Of(name string) string {
	u, err := user.Lookup(name)
	if err != nil {
		u, err = user.LookupId(name)
	}
	if err != nil {
		return "/"
	}
	return u.HomeDir
}
