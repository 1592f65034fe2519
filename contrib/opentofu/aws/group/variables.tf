variable "discovery_url" {
  description = "The URL that elastic-etcd discovery new prints. The group runs in the region of its bucket."
  type        = string
  validation {
    condition     = can(regex("^s3://[a-z0-9.-]+/[\\w./-]+/\\d+-[\\w-]+\\?region=[a-z0-9-]+$", var.discovery_url))
    error_message = "The URL must have the form s3://BUCKET/PREFIX/TOKEN?region=REGION."
  }
}

variable "snapshot_recipient" {
  description = "The public key that age-keygen prints"
  type        = string
  validation {
    condition     = can(regex("^age1[a-z0-9]+$", var.snapshot_recipient))
    error_message = "The public key begins with age1. Keep the private key on your own machine."
  }
}

variable "secret_version" {
  description = "The version of the SSM parameter /NAME/secret, which aws ssm put-parameter prints"
  type        = number
  default     = 1
}

variable "packages" {
  description = "The paths of the .deb files of elastic-etcd and etcd on this machine"
  type        = set(string)
  validation {
    condition     = length(var.packages) > 0 && alltrue([for file in var.packages : can(regex("^[\\w.+~-]+\\.deb$", basename(file)))])
    error_message = "List the .deb files, with the names that they have in a release."
  }
}

variable "ami" {
  description = "The ID of an official image of Debian 12 or 13"
  type        = string
}

variable "subnets" {
  description = "The IDs of three subnets in different zones, from which hosts can reach the APIs of AWS"
  type        = list(string)
}

variable "client_networks" {
  description = "The CIDR blocks of the applications, which may connect to the load balancer"
  type        = list(string)
}

variable "operator_networks" {
  description = "The CIDR blocks from which you run elastic-etcd, which connects to the hosts directly"
  type        = list(string)
}

variable "ssh_key_name" {
  description = "The name of an EC2 key pair, with which you log in as admin from operator_networks. Without it, nobody can log in."
  type        = string
  default     = null
}

variable "kms_keys" {
  description = "The ARNs of your own KMS keys, if one is the bucket's default key or encrypts the secret's parameter"
  type        = list(string)
  default     = []
  validation {
    condition     = alltrue([for key in var.kms_keys : can(regex("^arn:[a-z-]+:kms:[a-z0-9-]+:\\d+:key/[\\w-]+$", key))])
    error_message = "Give the ARN of each key. An ID or an alias grants nothing in a policy."
  }
}

variable "hosts" {
  description = "The number of hosts: at least the size of the token, or 0"
  type        = number
  default     = 3
}

variable "name" {
  description = "The name of the group and of its other resources"
  type        = string
  default     = "etcd"
}

variable "instance_type" {
  type    = string
  default = "m7i.large"
}

variable "disk_gib" {
  type    = number
  default = 40
}

variable "alarm_topics" {
  description = "The ARNs of SNS topics that are notified while the load balancer has too few healthy members"
  type        = list(string)
  default     = []
}
