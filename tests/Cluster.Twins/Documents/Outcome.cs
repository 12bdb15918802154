using Cluster.Buckets;

namespace Cluster.Twins.Documents;

/// <summary>The result of a call, or the kind of its error with the message.</summary>
internal sealed record Outcome(string Result, string? Message = null)
{
    public const string Done = "done";
    public const string Duplicate = nameof(BucketError.DuplicateKey);

    /// <summary>What is expected of a write that a unique index may or may not refuse. No other error is allowed then.</summary>
    public string? IfOpen => Result is Done or Duplicate or Step.Refused ? null : Done;

    public static async Task<Outcome> OfAsync(Func<Task<string>> call)
    {
        try
        {
            return new(await call());
        }
        catch (BucketException error)
        {
            return new(error.Error == BucketError.InvalidInput ? Step.Refused : $"{error.Error}", error.Message);
        }
        catch (Exception error) when (error is MissingMethodException or TypeLoadException)
        {
            return new(Step.Refused, "these libraries lack the call");
        }
    }

    public static Task<Outcome> OfWriteAsync(Func<Task> write) => OfAsync(async () =>
    {
        await write();
        return Done;
    });
}
