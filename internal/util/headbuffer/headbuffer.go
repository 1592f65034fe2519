// Package headbuffer collects the output of a program that may print without end.
package headbuffer

// Buffer is a writer that keeps the first Limit bytes, and discards the rest.
type Buffer struct {
	Limit      int
	OnOverflow func() // if it is not nil, it is called whenever bytes are discarded
	Kept       []byte
}

func (b *Buffer) Write(p []byte) (int, error) {
	room := b.Limit - len(b.Kept)
	if len(p) > room && b.OnOverflow != nil {
		b.OnOverflow()
	}
	b.Kept = append(b.Kept, p[:min(len(p), room)]...)
	return len(p), nil
}
