package etcdconf

import (
	"encoding/json"

	"github.com/sttts/elastic-etcd/joiner"
)

// allowedCN is the setting that keeps applications away from the peer port. Its spelling in a configuration file
// depends on the release, and etcd either ignores the spellings of other releases or fails to start:
//
//	up to 3.5.13   no key, but etcd decodes the field PeerTLSInfo.AllowedCN of its own struct
//	3.5.14         allowed-cn as a string, which overwrites that field even if the key is missing
//	from 3.5.15    allowed-cn as a list. The field still works, but both together are an error
const allowedCN = "peer-cert-allowed-cn"

// ReadsAllowedNames reports whether a release is known to read allowed-cn and allowed-hostname in a
// configuration file.
func ReadsAllowedNames(etcd joiner.Release) bool { return etcd.Known() && !Before35(etcd, 14) }

// Before35 reports whether a release is known to be older than 3.5.patch.
func Before35(etcd joiner.Release, patch int64) bool {
	earlierPatch := etcd.Minor == 5 && etcd.Patch < patch
	earlier := etcd.Minor < 5 || earlierPatch
	return etcd.Major == 3 && earlier
}

// setAllowedCN writes the setting in the spelling that a release reads. If the release is unknown, it sets
// PeerTLSInfo.AllowedCN, which all releases except 3.5.14 read. If the file already has allowed-cn as a string with
// the same value, that key is kept too: only releases up to 3.5.14 can start with such a file, and 3.5.14 needs the
// key.
func (d document) setAllowedCN(name string, etcd joiner.Release) error {
	section, key := keyOf(allowedCN)
	text, err := json.Marshal(name)
	if err != nil {
		return err
	}
	written, err := d.section(section)
	if err != nil {
		return err
	}
	var inKey, inField json.RawMessage
	switch {
	case !etcd.Known() && string(written[key]) == string(text):
		inKey, inField = text, text
	case !ReadsAllowedNames(etcd):
		inField = text
	case Before35(etcd, 15):
		inKey = text
	default:
		inKey = json.RawMessage("[" + string(text) + "]")
	}
	if err := d.replaceIn(section, key, inKey); err != nil {
		return err
	}
	return d.replaceIn("PeerTLSInfo", "AllowedCN", inField)
}
