package kubernetes

import (
	"fmt"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/sttts/elastic-etcd/internal/util/protofield"
)

// The numbers of fields, from the generated.proto files of k8s.io/apimachinery and k8s.io/api.
const (
	unknownTypeMeta, unknownRaw              = 1, 2
	typeAPIVersion, typeKind                 = 1, 2
	objectMetadata, objectSpec, objectStatus = 1, 2, 3

	metaName, metaNamespace, metaUID      = 1, 3, 5
	metaDeletionTimestamp, metaOwners     = 9, 13
	metaAnnotations, entryKey, entryValue = 12, 1, 2
	referenceUID, ownerController         = 4, 6

	servicePorts, serviceClusterIP, serviceHealthCheckPort, serviceClusterIPs = 1, 3, 12, 18
	portNodePort                                                              = 5

	secretType                                    = 3
	claimVolumeName, volumeClaimRef               = 3, 4
	jobConditions, conditionType, conditionStatus = 1, 1, 2
)

func readProtobuf(unknown message) Object {
	raw := unknown.field(unknownRaw)
	meta := raw.field(objectMetadata)
	o := Object{
		IsProtobuf: true,
		apiVersion: string(unknown.field(unknownTypeMeta).field(typeAPIVersion)),
		Kind:       string(unknown.field(unknownTypeMeta).field(typeKind)),
		Name:       string(meta.field(metaName)),
		Namespace:  string(meta.field(metaNamespace)),
		UID:        string(meta.field(metaUID)),
		IsMarked:   len(meta.field(metaDeletionTimestamp)) > 0,
	}
	for _, owner := range meta.repeated(metaOwners) {
		o.Owners = append(o.Owners, Owner{string(owner.field(referenceUID)), owner.number(ownerController) != 0})
	}

	switch spec := raw.field(objectSpec); {
	case o.is("", "Service"):
		o.allocations = allocationsOf(spec)
	case o.is("", "Secret"):
		o.account = accountOf(string(raw.field(secretType)), annotationsOf(meta))
	case o.is("", "PersistentVolumeClaim"):
		o.volume = string(spec.field(claimVolumeName))
	case o.is("", "PersistentVolume"):
		o.claim = string(spec.field(volumeClaimRef).field(referenceUID))
	case o.is("batch", "Job"):
		o.hasFinished = slices.ContainsFunc(raw.field(objectStatus).repeated(jobConditions), endsJob)
	}
	return o
}

func annotationsOf(meta message) map[string]string {
	annotations := map[string]string{}
	for _, entry := range meta.repeated(metaAnnotations) {
		annotations[string(entry.field(entryKey))] = string(entry.field(entryValue))
	}
	return annotations
}

func allocationsOf(service message) (all []string) {
	for _, ip := range append(service.repeated(serviceClusterIPs), service.field(serviceClusterIP)) {
		if len(ip) > 0 && string(ip) != "None" {
			all = append(all, "address "+string(ip))
		}
	}

	ports := []uint64{service.number(serviceHealthCheckPort)}
	for _, port := range service.repeated(servicePorts) {
		ports = append(ports, port.number(portNodePort))
	}
	for _, port := range ports {
		if port != 0 {
			all = append(all, fmt.Sprint("node port ", port))
		}
	}
	return all
}

func endsJob(condition message) bool {
	kind := string(condition.field(conditionType))
	return (kind == "Complete" || kind == "Failed") && string(condition.field(conditionStatus)) == "True"
}

// message is the encoding of a message, a string or a number.
type message []byte

// repeated returns the values of a field, up to any damage.
func (m message) repeated(field protowire.Number) (values []message) {
	for {
		f, rest, ok := protofield.Cut(m)
		if !ok {
			return values
		}

		if f.Number == field {
			value := f.Value
			if f.Type == protowire.BytesType {
				value, _ = protowire.ConsumeBytes(value)
			}
			values = append(values, value)
		}
		m = rest
	}
}

func (m message) field(field protowire.Number) message {
	values := m.repeated(field)
	if len(values) == 0 {
		return nil
	}
	return values[len(values)-1]
}

func (m message) number(field protowire.Number) uint64 {
	n, _ := protowire.ConsumeVarint(m.field(field))
	return n
}
