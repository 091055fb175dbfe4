# AWS advises 15 minutes between first enabling versioning and the first write. Waiting here would need another provider,
# so docs/kubernetes/terraform.md tells the user to apply this module first.
output "url" {
  description = "The archive, for spec.archive.url, spec.restore.url and logctl."
  value       = "s3://${aws_s3_bucket_versioning.backup.bucket}"
}

output "region" {
  description = "The bucket's region."
  value       = aws_s3_bucket.backup.region
}

output "role_arn" {
  description = "The role for the servers' pods."
  value       = aws_iam_role.servers.arn
  depends_on  = [aws_iam_role_policy.backup]
}

output "logs" {
  description = "The ProgLogs that may assume the role."
  value       = var.logs
}
