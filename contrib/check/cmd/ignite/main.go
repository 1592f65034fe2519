// Command ignite writes the files and units of a Butane configuration to the directory
// DIR, as Ignition does on a fresh disk. It reads the configuration from standard
// input, with the parsers of Butane and Ignition. BINARY replaces the download, if it
// has the right checksum. If it is a directory, its files replace those of the same names.
// Local files are those below the working directory.
//
//	ignite DIR BINARY <flatcar.bu
//	ignite <flatcar.bu >flatcar.ign && ignite DIR BINARY <flatcar.ign
package main

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"strings"

	butane "github.com/coreos/butane/config"
	"github.com/coreos/butane/config/common"
	ignition "github.com/coreos/ignition/v2/config"
	latest "github.com/coreos/ignition/v2/config/v3_7_experimental"
	"github.com/coreos/ignition/v2/config/v3_7_experimental/types"
	"github.com/vincent-petithory/dataurl"
)

func main() {
	if len(os.Args) != 3 && len(os.Args) != 1 {
		fmt.Fprintln(os.Stderr, "usage: ignite [DIR BINARY] <FILE.bu")
		os.Exit(2)
	}
	raw, err := translate(os.Stdin)
	if err == nil && len(os.Args) == 1 {
		_, err = os.Stdout.Write(raw)
	} else if err == nil {
		err = ignite(raw, os.Args[1], os.Args[2])
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "ignite:", err)
		os.Exit(1)
	}
}

func ignite(raw []byte, dir, binary string) error {
	c, err := parse(raw)
	if err != nil {
		return err
	}
	for _, d := range c.Storage.Directories {
		if err := makeDirectory(d, dir); err != nil {
			return err
		}
	}
	for _, f := range c.Storage.Files {
		if err := writeFile(f, dir, binary); err != nil {
			return fmt.Errorf("%s: %w", f.Path, err)
		}
	}
	for _, l := range c.Storage.Links {
		if err := link(*l.Target, filepath.Join(dir, l.Path)); err != nil {
			return err
		}
	}
	for _, u := range c.Systemd.Units {
		if err := writeUnit(u, filepath.Join(dir, "etc/systemd/system")); err != nil {
			return fmt.Errorf("%s: %w", u.Name, err)
		}
	}
	return nil
}

// translate runs butane --strict --files-dir .
func translate(in io.Reader) ([]byte, error) {
	text, err := io.ReadAll(in)
	if err != nil || bytes.HasPrefix(text, []byte("{")) {
		return text, err
	}
	raw, report, err := butane.TranslateBytes(text, common.TranslateBytesOptions{Raw: true, TranslateOptions: common.TranslateOptions{FilesDir: "."}})
	if err != nil || len(report.Entries) != 0 {
		return nil, fmt.Errorf("butane: %w: %v", err, report)
	}
	return raw, nil
}

// parse reads a configuration and those that it merges, as Ignition does.
func parse(raw []byte) (types.Config, error) {
	c, report, err := ignition.Parse(raw)
	if err != nil || len(report.Entries) != 0 {
		return types.Config{}, fmt.Errorf("ignition: %w: %v", err, report)
	}
	for _, from := range c.Ignition.Config.Merge {
		raw, err := contentOf(from, "")
		if err != nil {
			return types.Config{}, err
		}
		other, err := parse(raw)
		if err != nil {
			return types.Config{}, err
		}
		c = latest.Merge(c, other)
	}
	return c, nil
}

func makeDirectory(d types.Directory, dir string) error {
	path := filepath.Join(dir, d.Path)
	err := os.MkdirAll(path, 0o755)
	if err == nil && d.Mode != nil {
		err = os.Chmod(path, os.FileMode(*d.Mode))
	}
	if err != nil || d.User.ID == nil {
		return err
	}
	return os.Chown(path, *d.User.ID, -1)
}

func writeFile(f types.File, dir, binary string) error {
	var all []byte
	for _, from := range append([]types.Resource{f.Contents}, f.Append...) {
		content, err := contentOf(from, binary)
		if err != nil {
			return err
		}
		all = append(all, content...)
	}
	mode := os.FileMode(0o644)
	if f.Mode != nil {
		mode = os.FileMode(*f.Mode)
	}
	path := filepath.Join(dir, f.Path)
	if err := write(path, all, mode); err != nil || f.User.ID == nil {
		return err
	}
	return os.Chown(path, *f.User.ID, -1)
}

// contentOf returns what a file is made of. A resource without a source is empty.
func contentOf(from types.Resource, binary string) ([]byte, error) {
	if from.Source == nil {
		return nil, nil
	}
	if strings.HasPrefix(*from.Source, "data:") {
		url, err := dataurl.DecodeString(*from.Source)
		if err != nil {
			return nil, err
		}
		return expand(url.Data, from.Compression)
	}
	if info, err := os.Stat(binary); err == nil && info.IsDir() {
		binary = filepath.Join(binary, path.Base(*from.Source))
	}
	content, err := os.ReadFile(binary)
	if err != nil {
		return nil, err
	}
	if hash := fmt.Sprintf("sha256-%x", sha256.Sum256(content)); from.Verification.Hash == nil || hash != *from.Verification.Hash {
		return nil, fmt.Errorf("%s has the checksum %s, which is not the expected one", binary, hash)
	}
	return content, nil
}

func expand(data []byte, compression *string) ([]byte, error) {
	if compression == nil || *compression == "" {
		return data, nil
	}
	r, err := gzip.NewReader(bytes.NewReader(data)) // the only compression of Ignition
	if err != nil {
		return nil, err
	}
	return io.ReadAll(r)
}

func writeUnit(u types.Unit, dir string) error {
	if u.Contents != nil {
		if err := write(filepath.Join(dir, u.Name), []byte(*u.Contents), 0o644); err != nil {
			return err
		}
	}
	for _, d := range u.Dropins {
		if err := write(filepath.Join(dir, u.Name+".d", d.Name), []byte(*d.Contents), 0o644); err != nil {
			return err
		}
	}
	if u.Enabled == nil || !*u.Enabled {
		return nil
	}
	target := "multi-user.target"
	if strings.HasSuffix(u.Name, ".timer") {
		target = "timers.target"
	}
	return link(filepath.Join("..", u.Name), filepath.Join(dir, target+".wants", u.Name))
}

func link(target, path string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.Symlink(target, path)
}

func write(path string, content []byte, mode os.FileMode) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.WriteFile(path, content, mode)
}
