# The bucket for the token, the snapshots and the packages. It has a state of its own, because it must exist before
# "elastic-etcd discovery new" can run, and must outlive the group. See ../README.md.
#
# Never manage the token here. OpenTofu would create it again after a loss, unused, and new hosts could then bootstrap a
# second cluster.

terraform {
  required_providers {
    aws = { source = "hashicorp/aws", version = "~> 6.0" }
  }
}

variable "region" { type = string }
variable "bucket" { type = string }

variable "discovery_urls" {
  description = "The URLs of the tokens in this bucket, once elastic-etcd discovery new has printed them"
  type        = set(string)
  default     = []
  validation {
    condition     = alltrue([for url in var.discovery_urls : can(regex("^s3://[a-z0-9.-]+/[\\w./-]+/\\d+-[\\w-]+\\?region=[a-z0-9-]+$", url))])
    error_message = "Each URL must have the form s3://BUCKET/PREFIX/TOKEN?region=REGION."
  }
}

locals {
  tokens = [for url in var.discovery_urls : regex("^s3://[^/]+/([^?]+)", url)[0]]
}

provider "aws" { region = var.region }

resource "aws_s3_bucket" "etcd" {
  bucket = var.bucket
  lifecycle { prevent_destroy = true }
}

resource "aws_s3_bucket_public_access_block" "etcd" {
  bucket                  = aws_s3_bucket.etcd.id
  block_public_acls       = true
  block_public_policy     = true
  ignore_public_acls      = true
  restrict_public_buckets = true
}

# Hosts cannot delete a snapshot, but they can overwrite one.
resource "aws_s3_bucket_versioning" "etcd" {
  bucket = aws_s3_bucket.etcd.id
  versioning_configuration { status = "Enabled" }
}

# Add no "expiration". It would delete the token, and also the last snapshot once uploads have stopped.
resource "aws_s3_bucket_lifecycle_configuration" "etcd" {
  bucket = aws_s3_bucket_versioning.etcd.bucket
  rule {
    id     = "overwritten-objects-and-failed-uploads"
    status = "Enabled"
    filter {}
    noncurrent_version_expiration { noncurrent_days = 30 }
    abort_incomplete_multipart_upload { days_after_initiation = 1 }
  }

  # Hosts overwrite the heartbeat and the frequent snapshots every minute. A filter has no wildcards, so it must name the
  # token. Where two rules match, S3 applies the shorter time.
  dynamic "rule" {
    for_each = flatten([for token in local.tokens : ["${token}/cluster.json", "${token}/snapshots/frequent/"]])
    content {
      id     = rule.value
      status = "Enabled"
      filter { prefix = rule.value }
      noncurrent_version_expiration { noncurrent_days = 1 }
    }
  }
}

output "server" {
  description = "The value for elastic-etcd discovery new --server"
  value       = "s3://${aws_s3_bucket.etcd.id}/etcd?region=${var.region}"
}
