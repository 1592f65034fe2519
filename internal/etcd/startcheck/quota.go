package startcheck

import (
	"cmp"
	"strconv"

	"github.com/sttts/elastic-etcd/joiner"
)

// Quota returns the database size at which this etcd would raise the NOSPACE alarm.
func (e Etcd) Quota() joiner.Quota {
	const flag, byDefault = "quota-backend-bytes", 2 << 30
	c := check{Etcd: e}
	if e.settings == nil { // no etcd is about to start
		return joiner.Quota{}
	}
	if !c.isSet(flag) {
		return joiner.Quota{Bytes: byDefault, Assumed: e.mayBeIncomplete || e.hasUnknownWrapper}
	}
	bytes, err := strconv.ParseInt(c.text(flag), 0, 64)
	if err != nil || bytes < 0 {
		return joiner.Quota{}
	}
	bytes = cmp.Or(bytes, byDefault)
	return joiner.Quota{Bytes: bytes, Assumed: e.hasUnknownWrapper}
}
