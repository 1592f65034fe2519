# What a host may do. It can neither delete an object nor create a bucket.

data "aws_caller_identity" "current" {}
data "aws_partition" "current" {}
data "aws_service_principal" "ec2" { service_name = "ec2" }

resource "aws_iam_role" "host" {
  name_prefix = "${var.name}-"
  assume_role_policy = jsonencode({
    Version   = "2012-10-17"
    Statement = [{ Effect = "Allow", Action = "sts:AssumeRole", Principal = { Service = data.aws_service_principal.ec2.name } }]
  })
}

resource "aws_iam_instance_profile" "host" {
  name_prefix = "${var.name}-"
  role        = aws_iam_role.host.name
}

# This is all that elastic-etcd needs. Without s3:ListBucket, S3 reports a missing object as a denied request.
resource "aws_iam_role_policy" "bucket" {
  name   = "bucket"
  role   = aws_iam_role.host.name
  policy = templatefile("${path.module}/bucket-policy.json.tftpl", { partition = local.partition, bucket = local.token.bucket, prefix = local.token.prefix })
}

# This is for the user data. The secret is only named here, because a resource or a data source would copy it into the state.
resource "aws_iam_role_policy" "boot" {
  name = "boot"
  role = aws_iam_role.host.name
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [
      {
        Effect   = "Allow"
        Action   = "s3:GetObject"
        Resource = "arn:${local.partition}:s3:::${local.token.bucket}/packages/${var.name}/*"
      },
      {
        Effect   = "Allow"
        Action   = "ssm:GetParameter"
        Resource = "arn:${local.partition}:ssm:${local.region_and_account}:parameter${local.secret_parameter}"
      },
      {
        Effect   = "Allow"
        Action   = ["autoscaling:RecordLifecycleActionHeartbeat", "autoscaling:CompleteLifecycleAction"]
        Resource = "arn:${local.partition}:autoscaling:${local.region_and_account}:autoScalingGroup:*:autoScalingGroupName/${var.name}"
      },
    ]
  })
}

# S3 and Parameter Store use a customer managed key with the caller's permissions. A multipart upload needs both actions.
resource "aws_iam_role_policy" "kms" {
  count = length(var.kms_keys) > 0 ? 1 : 0
  name  = "kms"
  role  = aws_iam_role.host.name
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [{
      Effect    = "Allow"
      Action    = ["kms:GenerateDataKey", "kms:Decrypt"]
      Resource  = var.kms_keys
      Condition = { StringLike = { "kms:ViaService" = ["s3.*", "ssm.*"] } }
    }]
  })
}

locals {
  partition          = data.aws_partition.current.partition
  region_and_account = "${local.token.region}:${data.aws_caller_identity.current.account_id}"
}
