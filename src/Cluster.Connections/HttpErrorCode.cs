namespace ClusterConnections;

/// <summary>The codes of errors on HTTP. Those of SQL and of documents are in their own guides.</summary>
internal static class HttpErrorCode
{
    /// <summary>Has the code of an error in plain text. An error in JSON has the field `code`.</summary>
    public const string Header = "Cluster-Error";

    public const string Invalid = "invalid";
    public const string Denied = "denied";
    public const string NotFound = "not-found";
    public const string Conflict = "conflict";
    public const string TlsRequired = "tls-required";

    /// <summary>A FeedClient repeats a request only after this code.</summary>
    public const string Unavailable = "unavailable";

    public const string Gap = "gap";
    public const string OtherHistory = "other-history";
    public const string NoSlot = "no-slot";

    /// <summary>For an error that has no more specific code.</summary>
    public static string Of(int status) => status switch
    {
        401 or 403 => Denied,
        404 => NotFound,
        409 => Conflict,
        >= 500 => Unavailable,
        _ => Invalid,
    };
}
