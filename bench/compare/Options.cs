using System.Globalization;
using System.Net;
using System.Text.RegularExpressions;
using Cluster.Bench.Compare.Parts;

namespace Cluster.Bench.Compare;

/// <summary>The command line.</summary>
internal sealed record Options
{
    public const string Usage = """
        bench/run [options]
          --only PARTS       by default one,large,three,clients,shards,failover; also types,reads,carried,moves,release
          --rows PATTERN     only the work whose name matches this regular expression
          --before PROGRAM   also measure this other build of Cluster.Node
          --program PROGRAM  measure this build instead of the checkout's
          --rounds 3         measurements for each figure
          --seconds 1.5      the length of each
          --warm 12          seconds of load for a .NET server before it is measured
          --lasting 60       seconds of overwrites
          --megabytes 1000   the large data set; also thousands of elements in a large collection
          --kills 5          failovers for each build
          --rate 2000        requests per second of the fixed load
          --threads 1        threads of the load generator
          --port 17400       the first of 200 ports on 127.0.0.1
          --report FILE      write the tables to this file, and leave the docs alone
          --note TEXT        add this to the captions
          --at HOST:PORT,…   measure this running cluster instead, and overwrite its keys bench:*. For TLS, begin with tls://.
                             It reads CLUSTER_USER, CLUSTER_PASSWORD, CLUSTER_TLS_NAME and SSL_CERT_FILE. Parts: three,large
        """;

    private static readonly string[] DefaultParts = ["one", "large", "three", "clients", "shards", "failover"];
    private static readonly string[] OtherParts = ["types", "reads", ReadParts.Apart, "carried", "moves", "release"];
    private static readonly string[] RemoteParts = ["three", "large"];

    public string[]? Only { get; init; }

    public Regex? Rows { get; init; }

    public string? Before { get; init; }

    public string Program { get; init; } = Path.GetFullPath("artifacts/cluster/Cluster.Node");

    public int Rounds { get; init; } = 3;

    public TimeSpan Round { get; init; } = TimeSpan.FromSeconds(1.5);

    public TimeSpan Warm { get; init; } = TimeSpan.FromSeconds(12);

    public TimeSpan Lasting { get; init; } = TimeSpan.FromSeconds(60);

    public int Megabytes { get; init; } = 1000;

    public int Kills { get; init; } = 5;

    public int Rate { get; init; } = 2000;

    public int Threads { get; init; } = 1;

    public int Port { get; init; } = 17400;

    public string? Report { get; init; }

    public string Note { get; init; } = "";

    public DnsEndPoint[] At { get; init; } = [];

    public bool UsesTls { get; init; }

    /// <summary>The command, with the options that affect the figures and without the paths of this machine.</summary>
    public string Command { get; init; } = "bench/run";

    /// <summary>Only then are there a summary and a chart.</summary>
    public bool IsWhole => At is [] && Rows is null && DefaultParts.All(Has);

    public bool Has(string part) => (Only ?? (At is [] ? DefaultParts : ["three"])).Contains(part);

    /// <exception cref="ArgumentException">An option is unknown, or its value is not valid.</exception>
    public static Options Parse(string[] arguments)
    {
        var options = new Options();
        foreach (string[] pair in arguments.Chunk(2))
        {
            if (pair is not [var name, var value]) throw new ArgumentException($"{pair[0]} is unknown, or lacks its value");
            options = options.With(name, value) with { Command = options.Command + Shown(name, value) };
        }

        if (options.Before is not null && options.Has("moves"))
            throw new ArgumentException("moves measures one build: leave out --before, and run it again with --program");
        if (options.Has("release") && (options.Before is null || options.Rounds < 2))
            throw new ArgumentException("release needs --before and two rounds or more: bench/regressions gives both");
        string[] known = options.At is [] ? [.. DefaultParts, .. OtherParts] : RemoteParts;
        return options.Only?.Except(known).FirstOrDefault() is { } unknown
            ? throw new ArgumentException($"--only takes {string.Join(',', known)}, not {unknown}")
            : options;
    }

    private Options With(string name, string value)
    {
        return name switch
        {
            "--only" => this with { Only = value.Split(',') },
            "--rows" => this with { Rows = Pattern() },
            "--before" => this with { Before = Existing() },
            "--program" => this with { Program = Existing() },
            "--rounds" => this with { Rounds = Count() },
            "--seconds" => this with { Round = Seconds() },
            "--warm" => this with { Warm = Seconds() },
            "--lasting" => this with { Lasting = Seconds() },
            "--megabytes" => this with { Megabytes = Count() },
            "--kills" => this with { Kills = Count() },
            "--rate" => this with { Rate = Count() },
            "--threads" => this with { Threads = Count() },
            "--port" => this with { Port = Count() },
            "--report" => this with { Report = value },
            "--note" => this with { Note = value },
            "--at" => this with
            {
                At = [.. value.Split(',').Select(Address)],
                UsesTls = value.StartsWith("tls://", StringComparison.Ordinal),
            },
            _ => throw new ArgumentException($"unknown option {name}"),
        };

        string Existing() => File.Exists(value) ? Path.GetFullPath(value) : throw new ArgumentException($"{name}: {value} does not exist");

        Regex Pattern()
        {
            try
            {
                return new Regex(value);
            }
            catch (RegexParseException error)
            {
                throw new ArgumentException($"{name}: {error.Message}", error);
            }
        }

        int Count() => int.TryParse(value, CultureInfo.InvariantCulture, out int count) && count > 0
            ? count
            : throw new ArgumentException($"{name} takes a whole number above 0");

        TimeSpan Seconds() => double.TryParse(value, CultureInfo.InvariantCulture, out double seconds) && seconds is > 0 and < 1e6
            ? TimeSpan.FromSeconds(seconds)
            : throw new ArgumentException($"{name} takes seconds above 0");
    }

    private static DnsEndPoint Address(string text) =>
        Uri.TryCreate($"tcp://{text.Replace("tls://", "")}", UriKind.Absolute, out var address) && address.Port > 0
            ? new DnsEndPoint(address.IdnHost, address.Port)
            : throw new ArgumentException($"--at takes HOST:PORT, not {text}");

    private static string Shown(string name, string value) => name switch
    {
        "--program" or "--port" or "--report" or "--note" => "",
        "--before" => " --before PROGRAM",
        "--rows" => $" --rows '{value}'",
        _ => $" {name} {value}",
    };
}
