package confwrite

import (
	"strings"
	"testing"
)

func TestListWithAnEntryOnEachLine(t *testing.T) {
	kept, err := Flags{"hosts": "10.0.0.1\r\n10.0.0.2\r", "endpoints": "a:2379\nb:2379", "cert-names": "lb\n10.0.0.9\n"}.ForStorage()
	if err != nil {
		t.Fatal(err)
	}
	text, err := File{By: "setup", Variables: kept.Variables()}.Text()
	const want = "ELASTIC_ETCD_HOSTS=10.0.0.1,10.0.0.2\nELASTIC_ETCD_ENDPOINTS=a:2379,b:2379\nELASTIC_ETCD_CERT_NAMES=lb,10.0.0.9\n"
	if err != nil || !strings.HasSuffix(text, want) {
		t.Errorf("%q, %v", text, err)
	}
}
