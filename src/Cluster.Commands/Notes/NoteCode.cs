namespace Cluster.Commands.Notes;

/// <summary>What an item of a note says (docs/formats/notes.md). The values are on disk and travel between nodes: append only.</summary>
internal enum NoteCode : byte
{
    /// <summary>No change: it names the key of those that follow.</summary>
    Key = 0,

    /// <summary>No change: an atomic write begins.</summary>
    Write = 1,
    Set = 2,
    Del = 3,
    CopyFrom = 4,
    PExpireAt = 5,
    Persist = 6,
    Flush = 7,
    SwapDb = 8,
    HSet = 9,
    HDel = 10,
    HPExpireAt = 11,
    HPersist = 12,
    SAdd = 13,
    SRem = 14,
    ZAdd = 15,
    ZRem = 16,
    ZRemRangeByRank = 17,
    LPush = 18,
    RPush = 19,
    LPop = 20,
    RPop = 21,
    LSet = 22,
    LInsertAt = 23,
    LRemAt = 24,
    XAdd = 25,
    XDel = 26,
    XTrim = 27,
    XSetId = 28,
    XGroup = 29,
    XClaim = 30,
    XAck = 31,
    LoadLibrary = 32,
    DeleteLibrary = 33,
    AddEvent = 34,
    DeleteEvents = 35,
    DeletePartition = 36,

    // Only for slots of edits.
    SetRange = 37,
    LRem = 38,

    // For all slots.
    XNack = 39,
    XCfgSet = 40,
    XIdmpRecord = 41,

    // Their operations are named like `json.set`.
    JsonSet = 48,
    JsonDel = 49,
    JsonArrAppend = 50,
    JsonArrInsert = 51,
    JsonArrTrim = 52,
    JsonStrAppend = 53,
}
