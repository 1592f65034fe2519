package cli

import "github.com/sttts/elastic-etcd/generator"

// GeneratorName is the name under which systemd calls this binary as a generator.
//
// Deprecated: Use [generator.Name].
const GeneratorName = generator.Name
