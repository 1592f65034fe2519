package settings

import "fmt"

// CheckPackages returns an error if an upgrade could not make the unit run a package of etcd.
func (s Settings) CheckPackages() error {
	if err := s.EtcdConf.CheckBinary(); err != nil || s.EtcdBinary == "" {
		return err
	}
	return fmt.Errorf("--etcd-binary names %s, which would run in place of the package: remove ELASTIC_ETCD_ETCD_BINARY from the configuration", s.EtcdBinary)
}
