package config

import (
	"strconv"
	"strings"

	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// withUnit returns a value as a person reads it. That rounds a size.
func withUnit(name clusterconf.Name, value string) string {
	number, err := strconv.ParseInt(value, 10, 64)
	switch {
	case err != nil || number <= 0:
	case name == clusterconf.Quota || name == clusterconf.MaxRequest:
		return strings.Replace(format.Bytes(number), ".0 ", " ", 1)
	case name == clusterconf.HeartbeatInterval || name == clusterconf.ElectionTimeout:
		return value + " ms"
	}
	return display(name, value)
}

// valueFormat returns the text for a value of a setting.
type valueFormat func(name clusterconf.Name, value string) string

// formatFor returns the format for values that stand side by side. It is exact if rounding would hide a difference.
func formatFor(name clusterconf.Name, values ...string) valueFormat {
	exact := map[string]string{}
	for _, value := range values {
		rounded := withUnit(name, value)
		if other, isTaken := exact[rounded]; isTaken && other != value {
			return display
		}
		exact[rounded] = value
	}
	return withUnit
}

// asVariable returns a setting as it is stored, with its exact value, or "" if it has none.
func asVariable(name clusterconf.Name, value string) string {
	switch {
	case value == "":
		return ""
	case name == clusterconf.BucketCredentials:
		value = display(name, value)
	}
	return string(name) + "=" + value
}
