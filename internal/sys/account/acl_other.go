//go:build !linux

package account

func aclOf(string) []aclEntry { return nil }

// serverDecides is true, because the access control lists of other systems are not read.
func serverDecides(string) bool { return true }
