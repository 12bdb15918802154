using System.Text;
using Cluster.Commands.Protocol;
using Cluster.Server.Redis.Commands;
using Cluster.Server.Redis.Pipeline;

namespace Cluster.Server.Redis.PubSub;

/// <summary>CLIENT TRACKING, CACHING, GETREDIR and TRACKINGINFO.</summary>
internal static class TrackingCommands
{
    /// <summary>Every changed key is compared with every prefix.</summary>
    private const int PrefixesMax = 1024;

    private const int PrefixBytesMax = 1024;

    /// <summary>The memory of a prefix besides its bytes.</summary>
    private const int PrefixOverheadBytes = 240;

    private const string Reenable = "before disabling tracking for this client, and then re-enabling it with a different mode.";

    private sealed class Options
    {
        public long Redirect;
        public bool Broadcast;
        public bool OptIn;
        public bool OptOut;
        public bool NoLoop;
        public readonly List<byte[]> Prefixes = [];

        public TrackingMode Mode =>
            Broadcast ? TrackingMode.Broadcast : OptIn ? TrackingMode.OptIn : OptOut ? TrackingMode.OptOut : TrackingMode.Default;
    }

    /// <summary>Returns false if the CLIENT command is not one of these.</summary>
    public static bool TryAnswer(CommandRouter router, CommandArguments arguments)
    {
        if (arguments.Is(1, "TRACKING"u8) && arguments.Count >= 3) Tracking(router, arguments);
        else if (arguments.Is(1, "CACHING"u8) && arguments.Count == 3) Caching(router, arguments);
        else if (arguments.Is(1, "GETREDIR"u8) && arguments.Count == 2)
            router.Local(Encoding.ASCII.GetBytes($":{router.Session.Tracker?.Redirect ?? -1}\r\n"));
        else if (arguments.Is(1, "TRACKINGINFO"u8) && arguments.Count == 2) Describe(router);
        else return false;
        return true;
    }

    public static void Stop(RespServices services, ClientSession session)
    {
        if (session.Tracker is not { } tracker) return;
        services.Tracking.Stop(tracker);
        session.Connection!.Charge(-BytesOf(tracker.Prefixes));
        session.Tracker = null;
    }

    private static long BytesOf(List<byte[]> prefixes) => prefixes.Sum(prefix => (long)prefix.Length + PrefixOverheadBytes);

    private static void Tracking(CommandRouter router, CommandArguments arguments)
    {
        var options = new Options();
        if (ReadOptions(arguments, router.Services.Clients, options) is { } error) router.Fail(error);
        else if (arguments.Is(2, "OFF"u8))
        {
            Stop(router.Services, router.Session);
            router.Ok();
        }
        else if (!arguments.Is(2, "ON"u8)) router.Fail("ERR syntax error"u8);
        else if (Conflict(options, router.Session.Tracker) is { } conflict) router.Fail(conflict);
        else if (router.Backend is null) router.Fail(router.Services.Loading);
        else Start(router, arguments, options);
    }

    private static void Start(CommandRouter router, CommandArguments arguments, Options options)
    {
        var tracker = router.Session.Tracker ??= new Tracker(router.Session, router.Services.Clients)
        {
            NamedBytesMax = router.Services.Guard.Limits.PushBytesMax / 2,
        };
        (tracker.Mode, tracker.Redirect, tracker.IgnoresOwnWrites) = (options.Mode, options.Redirect, options.NoLoop);
        tracker.IsRedirectBroken = false;
        if (options is { Broadcast: true, Prefixes.Count: 0 }) options.Prefixes.Add([]);
        long before = BytesOf(tracker.Prefixes);
        router.Services.Tracking.Start(tracker, options.Prefixes, router.Backend!.Router.Broker);
        router.Session.Connection!.Charge(BytesOf(tracker.Prefixes) - before);
        router.ChangeSubscriptions(Confirm, arguments);
    }

    /// <summary>The connection's next read waits until every leader reports its changes to this node.</summary>
    private static void Confirm(in LateCall call, ref RespOutput output)
    {
        output.Ok();
        call.Connection.Writer.AwaitPeers(call.Broker);
    }

    private static string? ReadOptions(CommandArguments arguments, ClientRegistry clients, Options options)
    {
        for (int i = 3; i < arguments.Count; i++)
        {
            bool hasValue = i + 1 < arguments.Count;
            if (arguments.Is(i, "REDIRECT"u8) && hasValue)
            {
                if (options.Redirect != 0) return "ERR A client can only redirect to a single other client";
                if (!StrictInteger.TryParse(arguments[++i], out options.Redirect)) return "ERR value is not an integer or out of range";
                if (clients.Find(options.Redirect) is null) return "ERR The client ID you want redirect to does not exist";
            }
            else if (arguments.Is(i, "PREFIX"u8) && hasValue)
            {
                if (arguments[++i].Length > PrefixBytesMax) return $"ERR a prefix has at most {PrefixBytesMax} bytes";
                options.Prefixes.Add(arguments[i].ToArray());
            }
            else if (arguments.Is(i, "BCAST"u8)) options.Broadcast = true;
            else if (arguments.Is(i, "OPTIN"u8)) options.OptIn = true;
            else if (arguments.Is(i, "OPTOUT"u8)) options.OptOut = true;
            else if (arguments.Is(i, "NOLOOP"u8)) options.NoLoop = true;
            else return "ERR syntax error";
        }

        return null;
    }

    private static string? Conflict(Options options, Tracker? current)
    {
        if (!options.Broadcast && options.Prefixes.Count > 0) return "ERR PREFIX option requires BCAST mode to be enabled";
        if (current is not null && (current.Mode == TrackingMode.Broadcast) != options.Broadcast)
            return "ERR You can't switch BCAST mode on/off " + Reenable;
        if (options.Broadcast && (options.OptIn || options.OptOut)) return "ERR OPTIN and OPTOUT are not compatible with BCAST";
        if (options.OptIn && options.OptOut) return "ERR You can't use both OPTIN and OPTOUT";
        if ((options.OptIn && current?.Mode == TrackingMode.OptOut) || (options.OptOut && current?.Mode == TrackingMode.OptIn))
            return "ERR You can't switch OPTIN/OPTOUT mode " + Reenable;
        var (prefixes, existing) = (options.Prefixes, current?.Prefixes ?? []);
        if (prefixes.Count + existing.Count > PrefixesMax) return $"ERR a client has at most {PrefixesMax} prefixes";
        for (int i = 0; i < prefixes.Count; i++)
        {
            string? overlap = Overlap(prefixes[i], existing, "an existing")
                ?? Overlap(prefixes[i], prefixes.Skip(i + 1), "another provided");
            if (overlap is not null) return overlap;
        }

        return null;
    }

    private static string? Overlap(byte[] prefix, IEnumerable<byte[]> others, string which) =>
        others.FirstOrDefault(other => other.AsSpan().StartsWith(prefix) || prefix.AsSpan().StartsWith(other)) is { } found
            ? $"ERR Prefix '{Encoding.UTF8.GetString(prefix)}' overlaps with {which} prefix '{Encoding.UTF8.GetString(found)}'. "
                + "Prefixes for a single client must not overlap."
            : null;

    private static void Caching(CommandRouter router, CommandArguments arguments)
    {
        bool isYes = arguments.Is(2, "YES"u8);
        if (router.Session.Tracker is not { } tracker)
            router.Fail("ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled"u8);
        else if (!isYes && !arguments.Is(2, "NO"u8)) router.Fail("ERR syntax error"u8);
        else if (tracker.Mode != (isYes ? TrackingMode.OptIn : TrackingMode.OptOut))
            router.Fail($"ERR CLIENT CACHING {(isYes ? "YES" : "NO")} is only valid when tracking is enabled in "
                + $"{(isYes ? "OPTIN" : "OPTOUT")} mode.");
        else
        {
            tracker.IsReversed = true;
            router.Ok();
        }
    }

    private static void Describe(CommandRouter router)
    {
        var tracker = router.Session.Tracker;
        List<string> flags = [tracker is null ? "off" : "on"];
        if (tracker?.Mode == TrackingMode.Broadcast) flags.Add("bcast");
        if (tracker?.Mode == TrackingMode.OptIn) flags.AddRange(tracker.IsReversed ? ["optin", "caching-yes"] : ["optin"]);
        if (tracker?.Mode == TrackingMode.OptOut) flags.AddRange(tracker.IsReversed ? ["optout", "caching-no"] : ["optout"]);
        if (tracker is { IgnoresOwnWrites: true }) flags.Add("noloop");
        if (tracker is { IsRedirectBroken: true }) flags.Add("broken_redirect");

        int from = router.Round.Plan.LocalLength;
        var output = router.Round.Plan.BeginLocal();
        output.MapHeader(3);
        output.Bulk("flags"u8);
        output.SetHeader(flags.Count);
        foreach (string flag in flags) output.Bulk(flag);
        output.Bulk("redirect"u8);
        output.Integer(tracker?.Redirect ?? -1);
        output.Bulk("prefixes"u8);
        output.ArrayHeader(tracker?.Prefixes.Count ?? 0);
        foreach (byte[] prefix in tracker?.Prefixes ?? []) output.Bulk(prefix);
        output.Flush();
        router.Round.Plan.EndLocal(from);
    }
}
