using System.Net;
using System.Text;
using Cluster.Commands.Protocol;

namespace Cluster.Server.Redis.Commands;

/// <summary>The filters of CLIENT LIST and CLIENT KILL. A connection must pass all. A repeated filter replaces the earlier one.</summary>
internal sealed class ClientFilter(CommandRouter router, bool kills)
{
    private const string SyntaxError = "ERR syntax error";
    private const string KnownFlags = "OSMPxbtRBdcuAUreTIiEN";

    private readonly Dictionary<string, Func<ClientSession, bool>> _filters = [];
    private readonly HashSet<long> _ids = [], _excludedIds = [];
    private bool? _skipsCaller;

    public IEnumerable<ClientSession> Matches => router.Services.Clients.All.Where(session =>
        !((_skipsCaller ?? kills) && session == router.Session) && (_ids.Count == 0 || _ids.Contains(session.Id))
        && !_excludedIds.Contains(session.Id) && _filters.Values.All(passes => passes(session)));

    /// <summary>Reads the arguments after the subcommand. Returns an error or null.</summary>
    public string? Read(CommandArguments arguments)
    {
        for (int i = 2; i < arguments.Count; i++)
        {
            string name = arguments.Text(i++).ToUpperInvariant();
            string? error = i == arguments.Count ? SyntaxError
                : name is "ID" or "NOT-ID" ? ReadIds(arguments, ref i, name == "ID" ? _ids : _excludedIds)
                : Read(name, arguments[i], arguments.Text(i));
            if (error is not null) return error;
        }

        return null;
    }

    /// <summary>Moves the index to the last ID.</summary>
    private string? ReadIds(CommandArguments arguments, ref int i, HashSet<long> ids)
    {
        int first = i--;
        for (; i + 1 < arguments.Count && StrictInteger.TryParse(arguments[i + 1], out long id); i++)
        {
            if (kills && id < 1) return "ERR client-id should be greater than 0";
            ids.Add(id);
        }

        return i >= first ? null : kills ? SyntaxError + ", client-id should be greater than 0" : "ERR Invalid client ID";
    }

    private string? Read(string name, ReadOnlySpan<byte> argument, string shown)
    {
        string value = Encoding.Latin1.GetString(argument), word = shown.ToUpperInvariant();
        bool isNumber = StrictInteger.TryParse(argument, out long number);
        bool isNegated = name.StartsWith("NOT-", StringComparison.Ordinal) && name is not ("NOT-SKIPME" or "NOT-MAXAGE" or "NOT-IDLE");
        string kind = isNegated ? name[4..] : name, subject = kind == "DB" ? name : name.ToLowerInvariant();
        int databases = router.Services.Node.Databases;
        return kind switch
        {
            "SKIPME" => (_skipsCaller = word == "YES").Value || word == "NO" ? null : SyntaxError,
            "MAXAGE" or "IDLE" or "DB" when !isNumber => $"ERR {subject} is not an integer or out of range",
            "MAXAGE" or "IDLE" when number < 1 => $"ERR {subject} should be greater than 0",
            "MAXAGE" => Add(session => ClientList.AgeOf(session) >= number),
            "IDLE" => Add(session => session.Connection?.Usage().IdleSeconds >= number),
            "DB" when number < 0 || number >= databases => $"ERR {name} number should be between 0 and {databases - 1}",
            "DB" => Add(session => session.Database == number),
            "TYPE" when word is not ("NORMAL" or "PUBSUB" or "MASTER" or "PRIMARY" or "REPLICA" or "SLAVE") =>
                $"ERR Unknown client type '{shown}'",
            "TYPE" => Add(session => word == (session.Connection?.IsSubscribed == true ? "PUBSUB" : "NORMAL")),
            "USER" when router.Services.Access.Find(argument) is { } user => Add(session => session.User == user),
            "USER" => $"ERR No such user '{shown}'",
            "ADDR" => Add(session => session.Remote == value),
            "LADDR" => Add(session => session.Local == value),
            "IP" => Add(session => IPEndPoint.TryParse(session.Remote, out var remote) && remote.Address.ToString() == value),
            "NAME" => Add(session => session.Name == value),
            "LIB-NAME" => Add(session => session.LibraryName == value),
            "LIB-VER" => Add(session => session.LibraryVersion == value),
            "FLAGS" when !value.All(KnownFlags.Contains) =>
                $"ERR Unknown flags found in the {(isNegated ? name : "provided")} filter: {shown}",
            "FLAGS" => Add(session => shown.All(ClientList.FlagsOf(session).Contains)),
            "CAPA" when !value.All("r".Contains) => $"ERR Unknown capa found in the {(isNegated ? name : "provided")} filter: {shown}",
            "CAPA" => Add(session => value.Length == 0 || session.FollowsRedirects),
            _ => SyntaxError,
        };

        string? Add(Func<ClientSession, bool> matches)
        {
            _filters[name] = session => matches(session) != isNegated;
            return null;
        }
    }
}
