package import LogFormat
package import ReplicatedState

extension LogSurvey {
  /// Returns ``DerivedState/firstKeptJobs`` as of the survey.
  package var firstKeptJobs: [PartitionNumber: KeptJob] { state.firstKeptJobs }
}
