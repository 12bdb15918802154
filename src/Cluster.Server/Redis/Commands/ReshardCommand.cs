using System.Globalization;
using System.Text;
using Cluster.Commands.Protocol;
using Cluster.Shards.Contracts;
using Cluster.Shards.Topology;
using Cluster.Shards.Topology.Moves;

namespace Cluster.Server.Redis.Commands;

/// <summary>CLUSTER RESHARD (docs/operations/resharding.md). It replies once the move has begun, and STATUS shows the progress.</summary>
internal static class ReshardCommand
{
    private const string Usage = "ERR expected CLUSTER RESHARD STATUS, CLUSTER RESHARD CANCEL, or CLUSTER RESHARD "
        + "<count | SINGLE | SPLIT shard | SEPARATE db | JOIN db | WHOLE db | SPREAD db> [RATE size] [FORCE] [DRYRUN]";

    /// <summary>A lower rate without a unit was meant otherwise.</summary>
    private const long BareRateMin = 64 << 10;

    public static void Execute(CommandRouter router, CommandArguments arguments)
    {
        if (router.Backend is not { Directory.Map: var map }) router.Fail(router.Services.Loading);
        else if (arguments.Count == 3 && arguments.Is(2, "STATUS"u8))
            TopologyCommands.Answer(router, Status(router.Services.Topology.Current, router.Session.User.Restrictions is null));
        else if (Parse(arguments, out var verb, out var wish, out int? move) is { } error) router.Fail(error);
        else if (verb == AdminOperation.CancelMove && move is null && !map.IsMoving) router.Fail("ERR no move is under way"u8);
        else
        {
            int batch = router.Round.NewBatch(ShardId.Meta, readOnly: false, router.Session.Policy);
            move ??= map.IsMoving ? map.Moves : map.Moves + 1;
            router.Round.Plan.AddSingle(batch, AdminRequest.AddTo(router.Round.Batch(batch), verb, Guid.Empty, move.Value, wish.Write));
        }
    }

    /// <summary>Bytes per second from a text such as 50MiB, 1.5gb/s or off. Null if it is none.</summary>
    internal static long? RateOf(string typed)
    {
        string text = typed.Trim().ToLowerInvariant();
        if (text is "off" or "none" or "unlimited") return 0;
        if (text.EndsWith("/s", StringComparison.Ordinal)) text = text[..^2];
        int end = text.AsSpan().LastIndexOfAnyInRange('0', '9') + 1;
        if (!double.TryParse(text.AsSpan(0, end), NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out double count))
            return null;
        double bytes = count * text[end..].Trim() switch
        {
            "" when count is 0 or >= BareRateMin => 1,
            "b" => 1,
            "k" or "kib" => 1 << 10,
            "m" or "mib" => 1 << 20,
            "g" or "gib" => 1 << 30,
            "kb" => 1e3,
            "mb" => 1e6,
            "gb" => 1e9,
            _ => double.NaN,
        };
        return bytes is 0 or (>= 1 and <= 1L << 40) ? (long)bytes : null;
    }

    /// <summary>Returns an error or null.</summary>
    private static string? Parse(CommandArguments arguments, out AdminOperation verb, out MoveWish wish, out int? move)
    {
        (verb, wish, move) = (AdminOperation.BeginMove, new MoveWish(MoveGoal.Current), null);
        for (int i = 2; i < arguments.Count; i++)
        {
            string word = arguments.Text(i).ToUpperInvariant();
            if (word == "FORCE") wish = wish with { IsForced = true };
            else if (word == "SINGLE" && wish.Goal == MoveGoal.Current) wish = wish with { Goal = MoveGoal.Single };
            else if (word is "DRYRUN" or "CANCEL" && verb == AdminOperation.BeginMove)
                verb = word == "CANCEL" ? AdminOperation.CancelMove : AdminOperation.PreviewMove;
            else if (word == "RATE")
            {
                if (++i == arguments.Count) return Usage;
                if (RateOf(arguments.Text(i)) is not { } rate)
                    return $"ERR expected a rate such as 50MiB, or 0 for no limit, got '{arguments.Text(i)}'";
                wish = wish with { BytesPerSecond = rate };
            }
            else
            {
                var goal = GoalOf(word);
                bool isMove = word == "MOVE", isBare = goal == MoveGoal.Count && !isMove;
                if ((!isBare && ++i == arguments.Count) || (!isMove && wish.Goal != MoveGoal.Current)) return Usage;
                if (!int.TryParse(arguments[i], NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out int number))
                    return isBare ? Usage : $"ERR expected a number after {word}, got '{arguments.Text(i)}'";
                if (isMove) move = number;
                else wish = wish with { Goal = goal, Subject = number };
            }
        }

        bool isEmpty = wish == new MoveWish(MoveGoal.Current);
        return isEmpty == (verb == AdminOperation.CancelMove) ? null : Usage;
    }

    private static MoveGoal GoalOf(string word) => word switch
    {
        "SPLIT" => MoveGoal.Split,
        "SEPARATE" => MoveGoal.Separate,
        "JOIN" => MoveGoal.Join,
        "WHOLE" => MoveGoal.Whole,
        "SPREAD" => MoveGoal.Spread,
        _ => MoveGoal.Count,
    };

    /// <summary>The newest move, then a line per shard and node. The fields are for scripts. Only a line's last may have spaces.</summary>
    private static StringBuilder Status(TopologyView topology, bool namesKeys)
    {
        var text = new StringBuilder();
        if (topology is { Move: { } move, Map: { } map })
        {
            if (!namesKeys) move = move.WithoutKeys();
            var cancelled = map.Shards.Where(shard => shard.BornIn > 0 && shard.LeftIn == shard.BornIn).Select(shard => shard.BornIn);
            Line($"move={move.Move} state={move.State} copied={move.CopiedBytes} total={move.TotalBytes} rate={move.BytesPerSecond} "
                + $"cancelled-moves={string.Join(',', cancelled.Distinct())} reason={move.Reason.ReplaceLineEndings(" ")}");
        }
        else Line("move=0 state=none copied=0 total=0 rate=0 cancelled-moves= reason=");

        foreach (var shard in topology.Shards)
            Line($"shard={shard.Shard} life={shard.Life.ToString().ToLowerInvariant()} bytes={shard.Bytes} "
                + $"leader={(shard.Leader is { } leader ? topology.NameOf(leader) : "")} keys={topology.KeysOf(shard)}");
        foreach (var node in topology.Nodes) Line($"node={node.Name} resp={node.Resp}");
        return text;

        void Line(string line) => text.Append(line).Append("\r\n");
    }
}
