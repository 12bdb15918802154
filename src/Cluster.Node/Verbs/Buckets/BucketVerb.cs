using System.CommandLine;
using Cluster.Buckets;
using Cluster.Buckets.Bson;
using Cluster.Buckets.Commands;
using Cluster.Commands.Collections;
using Cluster.Storage;
using MongoDB.Bson;

namespace Cluster.Node.Verbs.Buckets;

/// <summary>`bucket …`: documents in a bucket file or in a cluster. Results are JSON lines.</summary>
internal static class BucketVerb
{
    public const string Name = "bucket";

    /// <summary>The group without its verbs, so that other commands load nothing of the library.</summary>
    public static Command CreateEmpty() => new(Name, "Imports, queries and checks buckets of documents, in a file or in a cluster.");

    public static Command Create()
    {
        var group = CreateEmpty();
        Command[] verbs =
        [
            Import(), Query("export", "find", "Prints documents as NDJSON."), Query("find", "find", "Prints the matching documents."),
            Query("count", "count", "Counts the matching documents."), Query("explain", "explain", "Runs a query and prints its plan."),
            Change("update", "Changes the matching documents."), Change("delete", "Deletes the matching documents."), Index(),
            Query("distinct", "distinct", "Prints the different values of a field."), Expiry(),
            Plain("status", "Prints the counts, the indexes and the collections."),
            Plain(CollectionCommands.Drop, "Removes the collection with its documents and indexes."),
            Plain("verify", "Checks all pages, documents and indexes."),
            Plain("vacuum", "Rewrites the bucket without free space."),
        ];
        foreach (var verb in verbs) group.Add(verb);
        return group;
    }

    private static Command Import()
    {
        var file = new Argument<string>("FILE") { Description = "JSON objects or arrays; - is stdin.", DefaultValueFactory = _ => "-" };
        return Verb("import", "Inserts JSON. Creates the bucket if needed.", [file], async (parsed, target, cancellation) =>
        {
            using var input = parsed.GetValue(file) is not "-" and { } path ? File.OpenRead(path) : Console.OpenStandardInput();
            long count = await new BucketImport(target, parsed.InvocationConfiguration.Error)
                .RunAsync(input, cancellation).ConfigureAwait(false);
            parsed.InvocationConfiguration.Output.WriteLine(JsonText.Of(new BsonDocument("imported", count)));
        });
    }

    private static Command Query(string name, string command, string description)
    {
        var filter = Filter();
        filter.DefaultValueFactory = _ => "{}";
        Option<string?>[] lists =
        [
            new("--sort") { Description = "Fields such as city,-age. A minus sign sorts in descending order." },
            new("--pick") { Description = "Prints only these fields and _id." },
            new("--omit") { Description = "Prints all fields but these." },
            new("--hint") { Description = "The index to use, or $natural for none." },
        ];
        Option<long?>[] numbers =
            [new("--offset") { Description = "Matches to skip." }, new("--limit") { Description = "The most matches." }];
        Argument<string>[] fields = name == "distinct" ? [new("FIELD") { Description = "Such as address.city." }] : [];
        return Verb(name, description, [.. fields, filter, .. lists, .. numbers], async (parsed, target, _) =>
        {
            var arguments = new BsonDocument("filter", Json(parsed, filter));
            foreach (var field in fields) arguments["field"] = parsed.GetValue(field);
            // An older node refuses an argument that it does not know, even a null.
            foreach (var option in lists)
                if (parsed.GetValue(option) is { } value) arguments[option.Name[2..]] = value;
            foreach (var option in numbers) arguments[option.Name[2..]] = BsonValue.Create(parsed.GetValue(option));
            var console = parsed.InvocationConfiguration;
            using var progress = new ProgressLine(name == "export" && Console.IsOutputRedirected ? console.Error : TextWriter.Null);
            var output = name == "export" ? StandardStreams.FailingWithoutReader(console.Output) : console.Output;
            long lines = 0;
            await target.RunAsync(command, arguments, text =>
            {
                output.Write(text);
                progress.Show($"{lines += text.AsSpan().Count('\n')} documents");
            }).ConfigureAwait(false);
        });
    }

    private static Command Change(string name, string description)
    {
        Argument<string>[] parts = name == "delete" ? [Filter()] : [Filter(), new("UPDATE") { Description = "JSON with $set, $inc etc." }];
        var upsert = new Option<bool>("--upsert") { Description = "Inserts a document if none matches." };
        return Verb(name, description, name == "delete" ? [.. parts] : [.. parts, upsert], (parsed, target, _) => target.RunAsync(
            name, new BsonDocument(parts.Select(part => new BsonElement(part.Name.ToLowerInvariant(), Json(parsed, part))))
                .Add("upsert", true, parsed.GetValue(upsert)),
            parsed.InvocationConfiguration.Output.Write));
    }

    private static Command Index()
    {
        var fields = new Argument<string>("FIELDS") { Description = "Such as email or city,-age." };
        var unique = new Option<bool>("--unique") { Description = "Rejects duplicate keys." };
        var sparse = new Option<bool>("--sparse") { Description = "Leaves out documents that have none of the fields." };
        var drop = new Option<bool>("--drop") { Description = "Drops the index." };
        return Verb("index", "Builds or drops an index. May create the bucket.", [fields, unique, sparse, drop], (parsed, target, _) =>
        {
            var arguments = new BsonDocument
            {
                { "fields", parsed.GetValue(fields) },
                { "unique", true, parsed.GetValue(unique) }, { "sparse", true, parsed.GetValue(sparse) },
            };
            return target.RunAsync(parsed.GetValue(drop) ? "drop-index" : "index", arguments, parsed.InvocationConfiguration.Output.Write);
        });
    }

    private static Command Expiry()
    {
        var field = new Argument<string>("FIELD") { Description = "A field with a date." };
        var seconds = new Option<long?>("--seconds") { Description = "The time after that date." };
        var off = new Option<bool>("--off") { Description = "Ends the expiry and keeps the index." };
        return Verb("set-expiry", "Lets documents expire. May create the bucket.", [field, seconds, off], (parsed, target, _) =>
        {
            var arguments = new BsonDocument { ["field"] = parsed.GetValue(field), ["off"] = parsed.GetValue(off) };
            if (parsed.GetValue(seconds) is { } after) arguments["seconds"] = after;
            return target.RunAsync("set-expiry", arguments, parsed.InvocationConfiguration.Output.Write);
        });
    }

    private static Command Plain(string name, string description) =>
        Verb(name, description, [], (parsed, target, _) => target.RunAsync(name, [], parsed.InvocationConfiguration.Output.Write));

    private static Argument<string> Filter() =>
        new("FILTER") { Description = """JSON such as '{"age": {"$gte": 18}}', or '{}' for all.""" };

    private static BsonDocument Json(ParseResult parsed, Argument<string> argument) => parsed.GetValue(argument)!.Trim() is ['{', ..] text
        ? JsonInput.ParseDocument(text)
        : throw new SettingsException($"{argument.Name} must be a JSON object, not '{parsed.GetValue(argument)}'");

    private static Command Verb(
        string name, string description, Symbol[] inputs, Func<ParseResult, BucketTarget, CancellationToken, Task> run)
    {
        var bucket = new Argument<string>("BUCKET") { Description = "A file, or cluster://HOST:HTTP-PORT/NAME." };
        var verb = new Command(name, description) { bucket };
        foreach (var argument in inputs.OfType<Argument>()) verb.Add(argument);
        foreach (var option in inputs.OfType<Option>()) verb.Add(option);
        var local = new Option<bool>("--local") { Description = "Reads that node's copy, which needs no quorum and may be behind." };
        bool reads = name == "export" || BucketCommands.Reads.Contains(name);
        if (reads) verb.Add(local);
        var collection = new Option<string?>("--collection")
        {
            Description = "The collection, in a bucket that has collections.", Required = name == CollectionCommands.Drop,
        };
        if (name is not ("verify" or "vacuum")) verb.Add(collection);
        verb.SetAction(async (parsed, cancellation) =>
        {
            using var interrupt = new StopSignals(cancellation);
            try
            {
                foreach (var argument in verb.Arguments.OfType<Argument<string>>())
                {
                    if (parsed.GetValue(argument) is ['-', '-', ..] flag) throw new SettingsException(UsageError.OfOption(verb, flag));
                    if (parsed.GetValue(argument) is ("" or ":memory:") and var text)
                        throw new SettingsException($"{argument.Name} cannot be '{text}'. {argument.Description}");
                }

                using var target = new BucketTarget(parsed.GetValue(bucket)!, interrupt.Token)
                {
                    IsLocal = reads && parsed.GetValue(local), Form = name == "export" ? JsonForm.Exact : JsonForm.Relaxed,
                    Collection = parsed.GetValue(collection),
                };
                await run(parsed, target, interrupt.Token).ConfigureAwait(false);
                return ExitCode.Ok;
            }
            catch (OperationCanceledException) when (interrupt.Token.IsCancellationRequested)
            {
                return ExitCode.Interrupted;
            }
            catch (Exception e)
                when (e is BucketException or IOException or StorageException or UnauthorizedAccessException or HttpRequestException)
            {
                string message = e is HttpRequestException
                    ? $"no HTTP reply from {parsed.GetValue(bucket)}: {e.GetBaseException().Message}"
                    : e.Message;
                parsed.InvocationConfiguration.Error.WriteLine($"cluster: {message.ReplaceLineEndings(" ")}");
                return e is FileNotFoundException or BucketException { Error: not (BucketError.Corrupt or BucketError.Failed) }
                    ? ExitCode.Refused
                    : ExitCode.Failed;
            }
        });
        return verb;
    }
}
