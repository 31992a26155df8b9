import Foundation

/// What a screen shows of a call, apart from the other user's id.
struct Appearance: Hashable {
    var name: String?
    var picture: URL?
    var isVideo = false
    /// How many users a group call has besides its caller and this user, according to the push or the offer.
    var others: Int?
    /// The name or the id of the user who waits in a transfer, according to the push.
    var waiting: String?
    var returned: Call.Returned?
}

extension Appearance {
    init(name: String?, link: String?, video: Bool?) {
        self.init(name: name?.nonEmpty, picture: link.flatMap(URL.init(string:)), isVideo: video ?? false)
    }

    /// A field that the newer value lacks is not cleared.
    mutating func merge(_ newer: Appearance) {
        name = newer.name ?? name
        picture = newer.picture ?? picture
        isVideo = isVideo || newer.isVideo
        others = newer.others ?? others
        waiting = newer.waiting ?? waiting
        returned = newer.returned ?? returned
    }
}
