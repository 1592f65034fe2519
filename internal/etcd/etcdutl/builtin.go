package etcdutl

import (
	"encoding/json"
	"fmt"
	"io"

	"github.com/coreos/go-semver/semver"
	"go.etcd.io/etcd/api/v3/version"
	"go.etcd.io/etcd/etcdutl/v3/snapshot"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"

	"github.com/sttts/elastic-etcd/joiner"
)

// Command is the hidden command of elastic-etcd that calls Restore.
const Command = "etcdutl-restore"

// self is the running program, even if a package upgrade has replaced its file since it started.
const self = "/proc/self/exe"

// BuiltIn returns the etcdutl that is linked into elastic-etcd. It runs in a child process like any other, because
// etcd's storage code cannot be interrupted, and exits the process if a write fails.
func BuiltIn() Program {
	linked := semver.New(version.Version)
	return Program{path: self, version: joiner.Version{Major: linked.Major, Minor: linked.Minor}}
}

// Restore is the child process of BuiltIn. It executes the request that Build has written. If it exits the process,
// the last line in log says why.
func Restore(request io.Reader, log io.Writer) (err error) {
	var config snapshot.RestoreConfig
	if err := json.NewDecoder(request).Decode(&config); err != nil {
		return fmt.Errorf("read the request: %w", err)
	}

	defer func() {
		if cause := recover(); cause != nil { // bbolt panics on a damaged page
			err = fmt.Errorf("%v", cause)
		}
	}()

	encoder := zapcore.NewConsoleEncoder(zapcore.EncoderConfig{MessageKey: "message", ConsoleSeparator: " "})
	core := zapcore.NewCore(encoder, zapcore.AddSync(log), zap.ErrorLevel)
	// The value of the logger's own panic would lack the cause, which is in the fields of the message.
	logger := zap.New(core, zap.WithPanicHook(zapcore.WriteThenFatal))
	return snapshot.NewV3(logger).Restore(config)
}
