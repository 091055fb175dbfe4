import Basics
import KubernetesClient

/// The additions to the pods for an archive and a restore.
extension ObjectBuilder {
  /// A bucket as one container reaches it.
  struct BucketAccess {
    let bucket: ProgLogSpec.Bucket
    let volume: String
    /// The names in `spec.env`. Those go first, and the API server refuses a name that is there twice.
    let ownVariables: [String]

    var variables: [JSONValue] {
      let values = [
        // Not AWS_ENDPOINT_URL, which also names STS: the store would get the token of the pod's identity.
        ("AWS_ENDPOINT_URL_S3", bucket.endpoint), ("AWS_REGION", bucket.region),
        ("PROGLOG_ARCHIVE_CREDENTIALS_DIR", bucket.credentialsSecret.map { _ in "/etc/\(volume)" }),
      ]
      return values.compactMap { name, value in ownVariables.contains(name) ? nil : value.map { variable(name, $0) } }
    }

    var mounts: [JSONValue] {
      bucket.credentialsSecret == nil
        ? [] : [["name": .string(volume), "mountPath": .string("/etc/\(volume)"), "readOnly": true]]
    }

    /// A missing Secret must not keep a server from starting.
    var volumes: [JSONValue] {
      guard let secret = bucket.credentialsSecret else { return [] }
      return [
        [
          "name": .string(volume),
          "secret": ["secretName": .string(secret), "defaultMode": .integer(secretMode), "optional": true],
        ]
      ]
    }
  }

  var archiveAccess: BucketAccess? { spec.archive.map { access(to: $0.bucket, volume: Names.archiveVolume) } }
  var restoreAccess: BucketAccess? { spec.restore.map { access(to: $0.bucket, volume: Names.restoreContainer) } }

  private func access(to bucket: ProgLogSpec.Bucket, volume: String) -> BucketAccess {
    BucketAccess(
      bucket: bucket, volume: volume, ownVariables: spec.additions.environment.compactMap { $0["name"]?.string })
  }

  var archiveVariables: [JSONValue] {
    let values = [
      ("URL", spec.archive?.bucket.url), ("INTERVAL", spec.archive?.interval), ("RETENTION", spec.archive?.retention),
    ]
    return values.compactMap { name, value in value.map { Self.variable("PROGLOG_ARCHIVE_\(name)", $0) } }
      + (archiveAccess?.variables ?? []) + localBytesVariables
  }

  private var localBytesVariables: [JSONValue] {
    let name = "PROGLOG_LOCAL_BYTES"
    guard let bytes = spec.archive?.localBytes, archiveAccess?.ownVariables.contains(name) == false else { return [] }
    return [Self.variable(name, "\(bytes)")]
  }

  /// For the ConfigMap: the pod that restores. Once the cluster exists, an empty volume is filled by the other members instead. Were
  /// this in the pod's template, that change would restart all servers.
  var restoringPod: String? { spec.restore.map { _ in inputs.hasCluster ? "none" : Names.pod(name, 0) } }

  var restoreContainers: [JSONValue] {
    guard let restore = spec.restore, let access = restoreAccess else { return [] }
    let arguments = [
      "restore", restore.bucket.url, "--data-dir=\(Names.dataDirectory)", "--only-on=$(RESTORING_POD)",
      restore.clusterID.map { "--cluster=\($0)" }, restore.time.map { "--to=\($0)" },
    ]
    let source: JSONValue = [
      "name": .string(Names.configMap(name)), "key": .string(Names.restoringPodKey), "optional": true,
    ]
    let variables: [JSONValue] = [
      Self.variable("LOGD_NODE_NAME", from: "metadata.name"),
      ["name": "RESTORING_POD", "valueFrom": ["configMapKeyRef": source]],
    ]
    let data: JSONValue = ["name": .string(Names.dataVolume), "mountPath": .string(Names.volumeDirectory)]
    var restoring: JSONValue = [
      "name": .string(Names.restoreContainer), "command": ["/usr/local/bin/logctl"],
      "terminationMessagePolicy": "FallbackToLogsOnError",
    ]
    restoring["args"] = .array(arguments.compactMap { $0.map(JSONValue.string) })
    // The servers read borrowed files as they reach their own archive.
    let own = spec.archive?.bucket
    let canBorrow = own?.service == restore.bucket.service && own?.credentialsSecret == restore.bucket.credentialsSecret
    restoring["env"] = .array(
      variables + access.variables + (canBorrow ? localBytesVariables : []) + spec.additions.environment)
    restoring["volumeMounts"] = .array([data] + access.mounts + spec.additions.volumeMounts)
    let server = container()
    for field in ["image", "imagePullPolicy", "securityContext", "resources"] { restoring[field] = server[field] }
    return [restoring]
  }
}
