package bolt

import "bytes"

// UsedByHead returns File.Used for a database of which only the first pages are available.
func UsedByHead(head []byte) (int64, error) {
	f, err := open(bytes.NewReader(head), int64(len(head)))
	if err != nil {
		return 0, err
	}
	const most = 1 << 60 // a forged number must not overflow
	f.limit = min(f.limit, most/f.pageSize)
	return f.Used(), nil
}
