namespace Cluster.Commands.SortedSets;

/// <summary>The replies that several commands of sorted sets share. A member and its score are a pair of their own only in RESP3.</summary>
internal static class SortedSetReplies
{
    public static void ElementsHeader(this ref RespOutput reply, long count, bool withScores) =>
        reply.ArrayHeader(withScores && reply.Protocol == 2 ? 2 * count : count);

    public static void Element(this ref RespOutput reply, scoped ReadOnlySpan<byte> member, double score, bool withScores)
    {
        if (withScores && reply.Protocol == 3) reply.ArrayHeader(2);
        reply.Bulk(member);
        if (withScores) reply.Double(score);
    }

    /// <summary>Replaces the key that the argument names by a new sorted set, and replies with its size.</summary>
    public static void StoreResult(this ref CommandCall call, int destination, SortedSet result, scoped ReadOnlySpan<byte> eventName)
    {
        call.Keys.Store(call[destination], result.Collection);
        if (result.Count > 0) call.Keys.Notify(KeyEvent.SortedSet, eventName, call[destination]);
        call.Reply.Integer(result.Count);
    }
}
