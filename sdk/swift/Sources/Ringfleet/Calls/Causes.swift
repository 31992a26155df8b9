extension RingfleetError {
    /// The error of a join or an add.
    init(callCause cause: String) {
        let (code, message): (Code, String) =
            switch cause {
            case "NOT_JOINABLE": (.forbidden, "a join needs joinable apps on both sides")
            case "GROUPS_UNSUPPORTED": (.forbidden, "all apps need the option groups")
            case "MEMBER_REMOVED": (.forbidden, "the back end has removed the user from this call")
            case "NOT_RINGING": (.forbidden, "the user does not ring")
            case "CALL_FULL": (.limitExceeded, "a call has at most 16 users")
            case "SEND_RATE": (.limitExceeded, "the user calls or joins too often")
            case "CALL_MOVED": (.notFound, "another device has taken over the call")
            default: (.notFound, "the call is not answered, has ended, or cannot be reached")
            }
        self.init(code, message, cause: cause)
    }
}
