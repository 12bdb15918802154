using Cluster.Commands.Requests;
using static Cluster.Commands.Table.CommandTraits;
using static Cluster.Commands.Table.KeyPositions;

namespace Cluster.Commands.Strings;

/// <summary>The string commands that are not among <see cref="RequestCommands"/>.</summary>
internal static class StringCommands
{
    public static readonly DataCommand[] All =
    [
        .. ConditionalCommands.All,
        new("lcs", -3, ReadOnly, TwoKeys, "key1 key2 [LEN] [IDX] [MINMATCHLEN min-match-len] [WITHMATCHLEN]",
            "Finds the longest common subsequence of two strings.", Lcs),
        FloatIncrement.Command,
    ];

    private static void Lcs(ref CommandCall call)
    {
        var (a, b) = (call.Keys.Measure(call[1], call.Keys.Find(call[1])), call.Keys.Measure(call[2], call.Keys.Find(call[2])));
        var options = default(LcsOptions);
        if (a.Type != KeyType.String || b.Type != KeyType.String) call.Fail("ERR The specified keys must contain string values"u8);
        else if (!options.TryParse(ref call)) return;
        else if ((a.Length + 1L) * (b.Length + 1) > CommonSubsequence.CellsMax)
            call.Fail("ERR Insufficient memory, transient memory for LCS exceeds its limit: "
                + $"the product of the two lengths, each plus 1, is at most {CommonSubsequence.CellsMax}");
        else WriteLcs(ref call, options);
    }

    private static void WriteLcs(ref CommandCall call, LcsOptions options)
    {
        var a = call.Keys.ReadString(call[1]).Span;
        var common = new CommonSubsequence(call.Keys, a, call.Keys.ReadString(call[2]).Span);
        if (options.WantsLength) call.Reply.Integer(common.Length);
        else if (options.WantsIndexes) WriteMatches(ref call, common, options);
        else
        {
            var text = call.Keys.RentBuffer().Reserve(common.Length);
            for (int end = text.Length; common.TryPreviousMatch(out int inA, out _, out int length); end -= length)
                a.Slice(inA, length).CopyTo(text[(end - length)..]);
            call.Reply.Bulk(text);
        }
    }

    private static void WriteMatches(ref CommandCall call, scoped CommonSubsequence common, LcsOptions options)
    {
        call.Reply.MapHeader(2);
        call.Reply.Bulk("matches"u8);
        int mark = call.BeginArray(), matches = 0;
        while (common.TryPreviousMatch(out int inA, out int inB, out int length))
        {
            if (length < options.MatchLengthMin) continue;
            call.Reply.ArrayHeader(options.WantsMatchLengths ? 3 : 2);
            foreach (int start in (ReadOnlySpan<int>)[inA, inB])
            {
                call.Reply.ArrayHeader(2);
                call.Reply.Integer(start);
                call.Reply.Integer(start + length - 1);
            }

            if (options.WantsMatchLengths) call.Reply.Integer(length);
            matches++;
        }

        call.EndArray(mark, matches);
        call.Reply.Bulk("len"u8);
        call.Reply.Integer(common.Length);
    }

    private struct LcsOptions
    {
        public bool WantsLength;
        public bool WantsIndexes;
        public bool WantsMatchLengths;
        public long MatchLengthMin;

        public bool TryParse(ref CommandCall call)
        {
            for (int i = 3; i < call.Count; i++)
            {
                if (call.Is(i, "LEN"u8)) WantsLength = true;
                else if (call.Is(i, "IDX"u8)) WantsIndexes = true;
                else if (call.Is(i, "WITHMATCHLEN"u8)) WantsMatchLengths = true;
                else if (!call.Is(i, "MINMATCHLEN"u8) || ++i == call.Count) return call.FailSyntax();
                else if (!call.TryInteger(i, out MatchLengthMin)) return false;
            }

            return !(WantsLength && WantsIndexes) || call.Fail("ERR If you want both the length and indexes, please just use IDX."u8);
        }
    }
}
