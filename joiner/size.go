package joiner

// SizeKey is the key of the size that elastic-etcd resize has set. It has no lease.
const SizeKey = "_elastic-etcd/size"

// Resized is what a host with a secret finds in SizeKey. The zero value means that there is no such key.
type Resized struct {
	// Size takes precedence over the size in the settings of every host. It is zero if the key is ignored.
	Size int `json:"size,omitempty"`
	// SizeIgnored explains why the key is ignored, or is "".
	SizeIgnored string `json:"size_ignored,omitempty"`
	// SizeLacksSignature reports that one of this host's secrets has not signed the size, as at the
	// beginning of a rotation.
	SizeLacksSignature bool `json:"size_lacks_signature,omitempty"`
}

// SizeWarning returns a warning if the key exists but is ignored, and "" otherwise.
func (r Resized) SizeWarning() string {
	if r.SizeIgnored == "" {
		return ""
	}
	return "the size stored in the cluster is ignored, so each host uses the size in its own configuration file: " + r.SizeIgnored +
		"; on a member, run elastic-etcd resize with the right size, or elastic-etcd resize --unset"
}
