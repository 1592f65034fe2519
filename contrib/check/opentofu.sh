#!/bin/bash
# opentofu.sh TOOLS BINARY: applies contrib/opentofu/aws to moto, a mock of AWS's APIs that boots no host. TOOLS has
# conda-forge's OpenTofu, its AWS provider and moto. "make opentofu" installs them, and runs this script.
set -euo pipefail
tools=$(realpath "$1") binary=$(realpath "$2")

# The network has only loopback, so nothing can reach AWS, a registry or a metadata address.
[ -n "${IN_NAMESPACE:-}" ] || exec unshare --net --mount --map-root-user env -i IN_NAMESPACE=1 PATH="$PATH" "$0" "$@"
ip link set lo up

work=$(mktemp -d)
cp -r "$(dirname "$0")/../opentofu/aws/." "$work"
cd "$work"
export HOME=$work CHECKPOINT_DISABLE=1 TF_INPUT=0 TF_CLI_ARGS=-no-color AWS_EC2_METADATA_DISABLED=true
export AWS_ACCESS_KEY_ID=test AWS_SECRET_ACCESS_KEY=test AWS_DEFAULT_REGION=eu-west-1 AWS_ENDPOINT_URL=http://127.0.0.1:5000
export AWS_ENDPOINT_URL_S3_CONTROL=http://localhost:5000 # the provider puts the account in front of this name
echo "127.0.0.1 localhost 123456789012.localhost" >hosts && mount --bind hosts /etc/hosts
"$tools/bin/moto_server" -H 127.0.0.1 -p 5000 >moto.log 2>&1 &
trap "kill $!; rm -rf '$work'" EXIT
curl -fsS -o /dev/null --retry 60 --retry-delay 1 --retry-connrefused $AWS_ENDPOINT_URL/moto-api/ 2>/dev/null

tofu() { "$tools/bin/tofu" "$@"; }
aws() { # service method arguments-as-JSON JMESPath
    "$tools/bin/python" -c 'import boto3, jmespath, json, sys
service, method, arguments, query = sys.argv[1:]
print(jmespath.search(query, getattr(boto3.client(service), method)(**json.loads(arguments))))' "$@"
}
fail() { echo "opentofu.sh: $*" >&2; exit 1; }

tofu fmt -check -diff -recursive
# The package files the provider under Terraform's registry, and OpenTofu follows only the last link of a path.
for version in "$tools"/plugins/*/hashicorp/aws/*; do
    dir=plugins/registry.opentofu.org/hashicorp/aws/${version##*/}
    mkdir -p "$dir" && ln -s "$version"/* "$dir"
done
for module in bucket group; do
    tofu -chdir=$module init -plugin-dir="$work/plugins" >/dev/null
    tofu -chdir=$module validate
done

tofu -chdir=bucket apply -auto-approve -var region=eu-west-1 -var bucket=backups | tail -n 5
new_token() { # hosts on AWS need no endpoint
    "$binary" discovery new --server "$(tofu -chdir=bucket output -raw server)" --size 3 | sed 's/endpoint=[^&]*&//'
}
token=$(new_token)
prefix=${token#s3://backups/} && prefix=${prefix%\?*}
tofu -chdir=bucket apply -auto-approve -var region=eu-west-1 -var bucket=backups -var "discovery_urls=[\"$token\"]" >bucket.log &
lifecycle=$! # the provider waits a minute for the rules to settle
secret=$("$binary" secret new | grep -v '^#')
aws ssm put_parameter "{\"Name\": \"/etcd/secret\", \"Type\": \"SecureString\", \"Value\": \"$secret\"}" Version >/dev/null
echo package >elastic-etcd_1.0.0_amd64.deb
cat >group/terraform.tfvars <<EOT
discovery_url      = "$token"
snapshot_recipient = "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p"
packages           = ["../elastic-etcd_1.0.0_amd64.deb"]
ami                = "$(aws ec2 describe_images '{}' 'Images[0].ImageId')"
subnets            = $(aws ec2 describe_subnets '{}' 'to_string(Subnets[:3].SubnetId)')
client_networks    = ["10.1.0.0/16"]
operator_networks  = ["10.2.0.0/24"]
ssh_key_name       = "$(aws ec2 create_key_pair '{"KeyName": "operator"}' KeyName)"
kms_keys           = ["arn:aws:kms:eu-west-1:123456789012:key/1234abcd"]
EOT
tofu -chdir=group apply -auto-approve | tail -n 5

wait $lifecycle
rules=$(aws s3 get_bucket_lifecycle_configuration '{"Bucket": "backups"}' \
    '[Rules[?NoncurrentVersionExpiration.NoncurrentDays == `1`].Filter.Prefix, Rules[].Expiration.[Days, Date][]]')
[ "$rules" = "[['$prefix/cluster.json', '$prefix/snapshots/frequent/'], []]" ] ||
    fail "old heartbeats and frequent snapshots must expire after a day, and no current object ever: $rules"
[ "$(aws ec2 describe_security_groups '{}' 'SecurityGroups[].IpPermissions[?FromPort == `22`][].IpRanges[].CidrIp')" = "['10.2.0.0/24']" ] ||
    fail "SSH must be open to the operators, and only to them"

aws ec2 describe_launch_template_versions '{"LaunchTemplateName": "etcd"}' 'LaunchTemplateVersions[0].LaunchTemplateData.UserData' | base64 -d >user-data
cloud-init schema --config-file user-data
package=$(sha256sum <elastic-etcd_1.0.0_amd64.deb | cut -d ' ' -f 1)/elastic-etcd_1.0.0_amd64.deb
grep -qF "$package" user-data || fail "the user data lacks the checksum of the package"
aws s3 head_object "{\"Bucket\": \"backups\", \"Key\": \"packages/etcd/$package\"}" ETag >/dev/null
! grep -rqF "$secret" user-data ./*/terraform.tfstate || fail "the user data or the state contains the secret"
[ "$(aws autoscaling describe_auto_scaling_groups '{}' 'AutoScalingGroups[0].[HealthCheckType, length(Instances)]')" = "['EC2', 3]" ] ||
    fail "the group must have three hosts, and must ignore the load balancer's health check"

refused() { # resource arguments-of-apply...
    ! tofu -chdir=group apply -auto-approve "${@:2}" >apply.log 2>&1 && tr '\n' ' ' <apply.log | grep -qE "$1 has [a-z.]*prevent_destroy" ||
        fail "apply ${*:2} must refuse to destroy $1: $(tail -n 20 apply.log)"
    echo "refused to destroy $1: apply ${*:2}"
}
instances() { aws autoscaling describe_auto_scaling_groups '{}' 'sort(AutoScalingGroups[].Instances[].InstanceId)'; }
members=$(instances)
refused terraform_data.token -var discovery_url="$(new_token)"
refused aws_autoscaling_group.etcd -var name=other
refused aws_autoscaling_group.etcd -replace aws_autoscaling_group.etcd
sed -i.orig '/heartbeat_timeout/s/1800/900/' group/main.tf
refused aws_autoscaling_group.etcd
mv group/main.tf.orig group/main.tf
[ "$(instances)" = "$members" ] || fail "a refused change has replaced hosts"

tofu -chdir=group plan -state=china.tfstate -target=aws_iam_role_policy.{bucket,boot} -var discovery_url="${token/eu-west-1/cn-north-1}" >plan.log
grep -q arn:aws-cn:s3 plan.log && ! grep arn:aws: plan.log || fail "the policies must name the partition of the region"

# moto has no instance refresh, so this change is only planned.
tofu -chdir=group plan -var secret_version=2 >plan.log
grep -q 'aws_autoscaling_group.etcd will be updated in-place' plan.log && grep -q ', 0 to destroy' plan.log ||
    fail "another version of the secret must update the group, and destroy nothing"
tofu -chdir=group apply -auto-approve -var hosts=0 | tail -n 5

sed -i /prevent_destroy/d group/main.tf
tofu -chdir=group destroy -auto-approve | tail -n 1
"$binary" discovery show "$token"
echo "opentofu.sh: ok"
