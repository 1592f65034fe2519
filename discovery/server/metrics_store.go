package server

import "github.com/prometheus/client_golang/prometheus"

// storeCollector exports the totals of the store. It exports nothing while the store cannot be
// read.
type storeCollector struct {
	totals func() (Totals, error)
}

// Describe implements prometheus.Collector. It describes no metrics, which makes this an unchecked
// collector, because its metrics are not present in every scrape.
func (storeCollector) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (c storeCollector) Collect(to chan<- prometheus.Metric) {
	t, err := c.totals()
	if err != nil {
		return // totals has already reported the error
	}
	const tokens = "Stored tokens. A token is complete when all its initial members have registered."
	show := func(name, help string, value float64, state ...string) {
		labels := []string{"state"}[:len(state)]
		desc := prometheus.NewDesc("elastic_etcd_discovery_"+name, help, labels, nil)
		to <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, value, state...)
	}
	show("tokens", tokens, float64(t.Complete), "complete")
	show("tokens", tokens, float64(t.Incomplete), "incomplete")
	show("awaited_founders", "Initial members that have not registered yet, summed over all tokens.", float64(t.Awaited))
	show("store_bytes", "Bytes in use in the store.", float64(t.Bytes))
	show("store_limit_bytes", "Size at which the store accepts only the initial members of existing tokens. 0 means no limit.", float64(t.Limit))
}
