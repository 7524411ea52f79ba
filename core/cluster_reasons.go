package core

// The pending reasons that follow from the specification. The many reasons for QOS and account limits are
// defined with those limits.
const (
	ReasonPartitionDown      Reason = "PartitionDown"      // the partition starts no jobs
	ReasonPartitionInactive  Reason = "PartitionInactive"  // the partition neither accepts nor starts jobs
	ReasonPartitionConfig    Reason = "PartitionConfig"    // the partition's settings rule the job out
	ReasonPartitionNodeLimit Reason = "PartitionNodeLimit" // the node count is outside the partition's range
	ReasonPartitionTimeLimit Reason = "PartitionTimeLimit" // the time limit exceeds the partition's maximum
	ReasonAccountNotAllowed  Reason = "AccountNotAllowed"  // the partition does not allow its account
	ReasonQOSNotAllowed      Reason = "QOSNotAllowed"      // the partition does not allow its QOS
	ReasonInvalidAccount     Reason = "InvalidAccount"     // the account does not exist, or its user is not a member
	ReasonInvalidQOS         Reason = "InvalidQOS"         // the QOS does not exist, or its account may not use it
	ReasonLicenses           Reason = "Licenses"           // the licenses that it needs are in use
	ReasonReservation        Reason = "Reservation"        // its reservation has not begun
	ReasonReservationDeleted Reason = "ReservationDeleted" // its reservation has ended or was deleted
)
