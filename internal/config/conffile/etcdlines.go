package conffile

import (
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/generator"
)

// EtcdLines returns the lines of the configuration that set a variable of etcd.
func (c *Config) EtcdLines() []generator.Assignment {
	return slices.DeleteFunc(slices.Clone(c.files.Lines), func(l generator.Assignment) bool { return !strings.HasPrefix(l.Name, "ETCD_") })
}
