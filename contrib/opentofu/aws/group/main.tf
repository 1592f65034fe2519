# An auto-scaling group of etcd hosts. It has not run in a real cloud: see ../README.md.

terraform {
  required_version = ">= 1.6"
  required_providers {
    aws = { source = "hashicorp/aws", version = "~> 6.0" }
  }
}

locals {
  token            = regex("^s3://(?P<bucket>[^/]+)/(?P<prefix>.+)\\?region=(?P<region>.+)$", var.discovery_url)
  secret_parameter = "/${var.name}/secret"
  hook             = "wait-until-voter"
}

provider "aws" { region = local.token.region }

# Hosts with another token would bootstrap an empty cluster, and the instance refresh would then terminate the members of
# this one. So such a change fails until you run: tofu state rm terraform_data.token
resource "terraform_data" "token" {
  triggers_replace = [local.token.bucket, local.token.prefix]
  lifecycle { prevent_destroy = true }
}

resource "aws_s3_object" "package" {
  for_each = { for file in var.packages : "${filesha256(file)}/${basename(file)}" => file }
  bucket   = local.token.bucket
  key      = "packages/${var.name}/${each.key}"
  source   = each.value
}

resource "aws_launch_template" "host" {
  name                   = var.name
  image_id               = var.ami
  instance_type          = var.instance_type
  key_name               = var.ssh_key_name
  vpc_security_group_ids = [aws_security_group.host.id]
  iam_instance_profile { arn = aws_iam_instance_profile.host.arn }
  metadata_options {
    http_tokens                 = "required"
    http_put_response_hop_limit = 1
  }
  block_device_mappings {
    device_name = "/dev/xvda"
    ebs {
      volume_type = "gp3"
      volume_size = var.disk_gib
      encrypted   = true
    }
  }
  user_data = base64encode(templatefile("${path.module}/user-data.yaml.tftpl", {
    region             = local.token.region
    discovery_url      = var.discovery_url
    snapshot_recipient = var.snapshot_recipient
    secret             = "${local.secret_parameter}:${var.secret_version}"
    packages_url       = "s3://${local.token.bucket}/packages/${var.name}"
    packages           = join(" ", keys(aws_s3_object.package))
    load_balancer      = aws_lb.etcd.dns_name
    group              = var.name
    hook               = local.hook
  }))
}

resource "aws_autoscaling_group" "etcd" {
  name                = var.name
  min_size            = var.hosts
  desired_capacity    = var.hosts
  max_size            = var.hosts + 1
  vpc_zone_identifier = var.subnets
  target_group_arns   = [aws_lb_target_group.etcd.arn]
  launch_template {
    id      = aws_launch_template.host.id
    version = aws_launch_template.host.latest_version
  }

  # Never use "ELB". Voters without a quorum, and a host that restores a snapshot, fail the load balancer's check. The group
  # would destroy them, and the data with them.
  health_check_type = "EC2"

  # A host completes the hook once it is a voter, and extends it until then. With CONTINUE, a refresh would terminate
  # the members even if no new host can join.
  initial_lifecycle_hook {
    name                 = local.hook
    lifecycle_transition = "autoscaling:EC2_INSTANCE_LAUNCHING"
    heartbeat_timeout    = 1800
    default_result       = "ABANDON"
  }

  # Launch one host, and terminate an old one only when the new one is in service.
  instance_maintenance_policy {
    min_healthy_percentage = 100
    max_healthy_percentage = 110
  }
  instance_refresh {
    strategy = "Rolling"
    preferences {
      min_healthy_percentage = 100
      max_healthy_percentage = 110
      instance_warmup        = 300
      skip_matching          = true
    }
  }

  # Hosts may wait for a restore. After a timeout, OpenTofu would taint a new group.
  wait_for_capacity_timeout = "0"

  tag {
    key                 = "Name"
    value               = var.name
    propagate_at_launch = true
  }

  # OpenTofu replaces the group if its name or its hook changes, or if it is tainted. That would terminate all members at once.
  lifecycle { prevent_destroy = true }

  depends_on = [aws_iam_role_policy.bucket, aws_iam_role_policy.boot, aws_iam_role_policy.kms, aws_lb_listener.etcd]
}
