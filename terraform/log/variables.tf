variable "name" {
  description = "The name of the ProgLog and of its Helm release. Changing it destroys the cluster and creates an empty one."
  type        = string

  validation {
    condition     = can(regex("^[a-z]([-a-z0-9]{0,50}[a-z0-9])?$", var.name))
    error_message = "Write up to 52 small letters, digits and inner dashes, with a letter first."
  }
}

variable "namespace" {
  description = "The ProgLog's namespace. It is created if it is missing, and never deleted."
  type        = string
}

variable "values" {
  description = "The values of charts/proglog, which are the fields of the ProgLog's spec. Without a default storage class, as on EKS, set storage.storageClassName."
  type        = any
  default     = {}

  validation {
    condition     = can(keys(var.values))
    error_message = "Write an object, such as { replicas = 5 } or yamldecode(file(\"values.yaml\"))."
  }
  validation {
    condition     = try(var.values.fullnameOverride, "") == ""
    error_message = "The outputs would not follow fullnameOverride: set the variable name instead."
  }
}

variable "backup" {
  description = "The module aws-backup. It sets archive.url and archive.region, and lets the pods assume its role."
  type        = object({ url = string, region = string, role_arn = string, logs = set(string) })
  default     = null
}

variable "install_operator" {
  description = "Whether to install the operator. One operator serves all ProgLogs of a Kubernetes cluster."
  type        = bool
  default     = true
}

variable "operator_namespace" {
  description = "The operator's namespace. Only a release in the first one can take over the resource definitions."
  type        = string
  default     = "proglog-system"
}

variable "operator_values" {
  description = "The values of charts/proglog-operator, such as the images."
  type        = any
  default     = {}
}

variable "kubectl" {
  description = "kubectl and its flags for the provider's cluster. With it, an apply waits until the ProgLog is ready."
  type        = list(string)
  default     = null
}

variable "timeout_seconds" {
  description = "How long to wait for the operator, and then for the ProgLog. New servers copy all records in this time."
  type        = number
  default     = 900
}
