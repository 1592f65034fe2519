package snapfile

import (
	"archive/zip"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"

	"github.com/klauspost/compress/zstd"
)

// The limits for a compressed snapshot, which docs/reference/configuration.md states.
const (
	// maxUnpacked is twice the largest database that etcd recommends.
	maxUnpacked = 16 << 30
	// maxWindow bounds the memory of zstd. The zstd command has the same limit, which suffices for --long and --ultra.
	maxWindow = 128 << 20
	// maxZipListing bounds the bytes that are read to find the snapshot in a zip archive, whose list of files is kept in memory.
	maxZipListing = 4 << 20
)

var errLongListing = errors.New("is a zip archive with too many files: extract the snapshot from it first")

// compression returns the outermost compression that was found so far.
func (in *input) compression() layer {
	i := slices.IndexFunc(in.layers, func(l layer) bool { return l != layerAge && l != layerArmor })
	if i < 0 {
		return noLayer
	}
	return in.layers[i]
}

// explain says why a compressed layer cannot be unpacked.
func (l layer) explain(err error) error {
	switch {
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return fmt.Errorf("is compressed with %s, and %w", l, errTruncated)
	case errors.Is(err, zstd.ErrWindowSizeExceeded), errors.Is(err, zstd.ErrDecoderSizeExceeded):
		return fmt.Errorf("is compressed with zstd, and is damaged or needs more than %d MiB of memory: unpack it first, with zstd --decompress --long=31",
			maxWindow>>20)
	case errors.Is(err, errLongListing):
		return errLongListing
	case errors.Is(err, zip.ErrAlgorithm):
		return errors.New("is a zip archive with a method other than deflate: extract the snapshot from it first")
	case errors.Is(err, zip.ErrFormat): // the list of files is at the end
		return errors.New("is a zip archive that is truncated or damaged")
	}

	return fileFault(err, fmt.Errorf("is compressed with %s, and is damaged: %w", l, err))
}

func (in *input) openGzip(s stream) (_ stream, err error) {
	r, err := gzip.NewReader(s)
	if err != nil {
		return stream{}, in.fail(layerGzip.explain(err))
	}
	return in.newStream(r, layerGzip.explain), nil
}

// openZstd uses a decoder without goroutines, which does not have to be closed.
func (in *input) openZstd(s stream) (_ stream, err error) {
	r, err := zstd.NewReader(s, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(maxWindow))
	if err != nil {
		return stream{}, in.fail(layerZstd.explain(err))
	}
	return in.newStream(r, layerZstd.explain), nil
}

// spoolZip copies an archive before it opens it, because the list of its files is at its end.
func (in *input) spoolZip(s stream) (_ stream, err error) {
	in.limit = maxUnpacked
	if err := in.spool(s, 0); err != nil {
		return stream{}, err
	}
	in.limit = headSize
	return in.openZip()
}

// openZip opens the snapshot in the archive that in.content is.
func (in *input) openZip() (_ stream, err error) {
	listing := &listingReader{ReaderAt: in.content, remaining: maxZipListing}
	archive, err := zip.NewReader(listing, in.content.Size())
	if err != nil {
		return stream{}, in.fail(layerZip.explain(err))
	}

	file, err := onlySnapshot(archive.File)
	if err != nil {
		return stream{}, in.fail(err)
	}

	listing.remaining = math.MaxInt64
	r, err := file.Open()
	if err != nil {
		return stream{}, in.fail(layerZip.explain(err))
	}

	return in.newStream(r, layerZip.explain), nil
}

// onlySnapshot ignores other files, because backup tools add checksums and settings to an archive.
func onlySnapshot(files []*zip.File) (found *zip.File, err error) {
	const encryptedFlag = 1
	for _, f := range files {
		if f.Flags&encryptedFlag != 0 {
			return nil, errors.New("is a zip archive with a password: extract the snapshot from it first")
		}
		head, err := headOfEntry(f)
		switch {
		case err != nil:
			return nil, layerZip.explain(err)
		case !beginsAsDatabase(head) && layerOf(head) == noLayer:
			continue
		case found != nil:
			return nil, fmt.Errorf("is a zip archive in which both %q and %q may be snapshots: extract the right one first", found.Name, f.Name)
		}
		found = f
	}

	if found == nil {
		return nil, errors.New("is a zip archive that contains no snapshot")
	}

	return found, nil
}

func headOfEntry(f *zip.File) ([]byte, error) {
	r, err := f.Open()
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return io.ReadAll(io.LimitReader(r, peekSize))
}

// listingReader fails once more than the remaining bytes were requested.
type listingReader struct {
	io.ReaderAt
	remaining int64
}

func (r *listingReader) ReadAt(b []byte, offset int64) (int, error) {
	r.remaining -= int64(len(b))
	if r.remaining < 0 {
		return 0, errLongListing
	}
	return r.ReaderAt.ReadAt(b, offset)
}
