package etcdconf

import (
	"encoding/json"

	"github.com/sttts/elastic-etcd/joiner"
)

// allowedCN is the rule that keeps applications from the peer port. A configuration file has three
// spellings for it, and etcd ignores, or ends on, those of other releases:
//
//	up to 3.5.13   no key, but etcd decodes the field PeerTLSInfo.AllowedCN of its own struct
//	3.5.14         allowed-cn as a text, which overwrites that field even if the key is missing
//	from 3.5.15    allowed-cn as a list. The field still works, but both together are an error
const allowedCN = "peer-cert-allowed-cn"

// ReadsAllowedNames reports whether a release is known to read allowed-cn and allowed-hostname in a
// configuration file.
func ReadsAllowedNames(etcd joiner.Release) bool { return etcd.Known() && !Before35(etcd, 14) }

// Before35 reports whether a release is known to be older than this patch of 3.5.
func Before35(etcd joiner.Release, patch int64) bool {
	return etcd.Major == 3 && (etcd.Minor < 5 || (etcd.Minor == 5 && etcd.Patch < patch))
}

// setAllowedCN writes the rule as a release reads it. An unknown release gets the field, which all
// but 3.5.14 read. A text in the file stays then, because only an etcd up to 3.5.14 starts with it.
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
