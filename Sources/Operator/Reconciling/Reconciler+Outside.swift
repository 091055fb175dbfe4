extension Reconciler {
  /// Routes, Certificates, the certificate's Secret and its arrival in the pods are not watched.
  func untilOutsideIsPolled(_ steps: [Step]) -> Duration? {
    steps.compactMap { step -> Duration? in
      switch step.reason {
      case .routePending, .externalCertificatePending, .certificatePending: Self.trustInterval
      case .routeUnsupported, .routeNotAccepted, .externalCertificateInvalid, .issuerUnavailable, .certificateExpiring:
        Self.foreignObjectInterval
      default: nil
      }
    }.min()
  }
}
