# Makes a bucket for backups, and a role with which the servers' pods use it. See docs/kubernetes/terraform.md.

terraform {
  required_version = ">= 1.9"
  required_providers {
    aws = { source = "hashicorp/aws", version = "~> 6.46" }
  }
}

locals {
  issuer = split(":oidc-provider/", var.oidc_provider_arn)[1]
  # The operator gives each log's servers this account.
  service_accounts = [for log in var.logs : "system:serviceaccount:${replace(log, "/", ":")}-server"]
  # A server that is killed cannot abort its upload. This is the shortest time that S3 accepts.
  abandoned_upload_days = 1
}

resource "aws_s3_bucket" "backup" {
  bucket        = var.bucket
  force_destroy = var.force_destroy
}

resource "aws_s3_bucket_public_access_block" "backup" {
  bucket                  = aws_s3_bucket.backup.id
  block_public_acls       = true
  block_public_policy     = true
  ignore_public_acls      = true
  restrict_public_buckets = true
  # A bucket that outlives a destroy must stay private.
  skip_destroy = true
}

# With tiering, the bucket has the only copy of old records.
resource "aws_s3_bucket_versioning" "backup" {
  bucket = aws_s3_bucket.backup.id

  versioning_configuration {
    status = "Enabled"
  }
}

# No rule may expire current objects: only the servers know which ones a restore needs.
resource "aws_s3_bucket_lifecycle_configuration" "backup" {
  bucket = aws_s3_bucket_versioning.backup.bucket

  rule {
    id     = "leftovers"
    status = "Enabled"

    filter {}
    abort_incomplete_multipart_upload {
      days_after_initiation = local.abandoned_upload_days
    }
    noncurrent_version_expiration {
      noncurrent_days = var.deleted_object_days
    }
    expiration {
      expired_object_delete_marker = true
    }
  }
}

resource "aws_iam_role" "servers" {
  name        = var.bucket
  description = "ProgLog's servers, for their backups in the bucket of this name"
  assume_role_policy = jsonencode({
    Version = "2012-10-17"
    Statement = [{
      Effect    = "Allow"
      Action    = "sts:AssumeRoleWithWebIdentity"
      Principal = { Federated = var.oidc_provider_arn }
      Condition = {
        StringEquals = {
          "${local.issuer}:aud" = ["sts.amazonaws.com"]
          "${local.issuer}:sub" = local.service_accounts
        }
      }
    }]
  })
}

# These permissions cover the requests of Sources/Storage/S3/S3Store.swift. None of them deletes an object's versions.
resource "aws_iam_role_policy" "backup" {
  name = "backup"
  role = aws_iam_role.servers.id
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [
      { Effect = "Allow", Action = ["s3:ListBucket"], Resource = aws_s3_bucket.backup.arn },
      {
        Effect   = "Allow"
        Action   = ["s3:GetObject", "s3:PutObject", "s3:DeleteObject", "s3:AbortMultipartUpload"]
        Resource = "${aws_s3_bucket.backup.arn}/*"
      },
    ]
  })
}
