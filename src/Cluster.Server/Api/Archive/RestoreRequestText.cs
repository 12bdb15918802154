using System.Globalization;
using Cluster.Archive.Restore;
using Cluster.Server.Resources;
using Cluster.Shards.Contracts;
using Cluster.Storage.Records;

namespace Cluster.Server.Api.Archive;

/// <summary>Parses a restore target from command-line options or URL parameters.</summary>
internal static class RestoreRequestText
{
    /// <exception cref="NodeRefusedException">The target is invalid. The message says what was expected.</exception>
    public static RestoreRequest Parse(bool latest, string? time, string? lsn, bool onlyShard)
    {
        if ((latest ? 1 : 0) + (time is null ? 0 : 1) + (lsn is null ? 0 : 1) > 1)
            throw new NodeRefusedException("--latest, --time and --lsn are mutually exclusive");
        if (onlyShard && lsn is null) throw new NodeRefusedException("--only-shard requires --lsn SHARD:LSN");
        if (time is not null) return RestoreRequest.AtTime(RestoreTime.Parse(time));
        if (lsn is null) return RestoreRequest.Latest;
        int colon = lsn.IndexOf(':', StringComparison.Ordinal);
        string shard = colon < 0 ? "" : lsn[..colon];
        int number = ShardId.Meta;
        if ((shard == "meta" || int.TryParse(shard, NumberStyles.None, CultureInfo.InvariantCulture, out number))
            && long.TryParse(lsn.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out long record) && record > 0)
            return RestoreRequest.AtRecord(number, new Lsn(record), onlyShard);
        throw new NodeRefusedException($"--lsn: expected SHARD:LSN, such as 3:10452 or meta:17, got '{lsn}'");
    }

    public static IfUncertain ParseChoice(string? text) => text switch
    {
        null => IfUncertain.Refuse,
        "earlier" => IfUncertain.Earlier,
        "later" => IfUncertain.Later,
        "stamped" => IfUncertain.Stamped,
        _ => throw new NodeRefusedException($"--if-uncertain: expected earlier, later or stamped, got '{text}'"),
    };
}
