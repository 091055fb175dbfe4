package main

import "fmt"

// The kinds of lines in the producers' history.
const (
	outcomeAcknowledged = "acknowledged"
	// It may be in the log or not.
	outcomeUnknown = "in_doubt"
	// Not a batch: the producer has ended, and `sequence` is the first that it never sent.
	outcomeEnded = "ended"
)

// batch is a line of the history that producers write.
type batch struct {
	Outcome  string `json:"outcome"`
	Producer uint64 `json:"producer"`
	// The number of its first record, in the producer's own numbering.
	Sequence uint64 `json:"sequence"`
	Count    uint64 `json:"count"`
	// The offset of its first record, if it was acknowledged.
	Offset      uint64 `json:"offset"`
	IsDuplicate bool   `json:"duplicate"`
	// Before it was sent for the first time, and after the acknowledgement had come.
	Sent         nanoseconds `json:"sent_ns"`
	Acknowledged nanoseconds `json:"acknowledged_ns"`
	Attempts     int         `json:"attempts"`
	// Why it is uncertain.
	Reason string `json:"reason,omitempty"`
}

func (b *batch) end() uint64 { return b.Sequence + b.Count }

func (b *batch) endOffset() uint64 { return b.Offset + b.Count }

func (b *batch) String() string {
	return fmt.Sprintf("producer %d sequence %d to %d", b.Producer, b.Sequence, b.end()-1)
}
