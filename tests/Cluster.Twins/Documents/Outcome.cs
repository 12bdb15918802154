using Cluster.Buckets;

namespace Cluster.Twins.Documents;

/// <summary>The result of a call, or the kind of its error with the message.</summary>
internal sealed record Outcome(string Result, string? Message = null)
{
    public const string Done = "done";
    public const string Duplicate = nameof(BucketError.DuplicateKey);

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
    }

    public static Task<Outcome> OfWriteAsync(Func<Task> write) => OfAsync(async () =>
    {
        await write();
        return Done;
    });
}
